package httpapi

import (
	"cmp"
	"encoding/json"
	"math"

	"queenmq/queen/parse"
	"queenmq/queen/queentype"
)

// queueOption is an option as a member of a JSON object.
type queueOption struct {
	queentype.Option // its row of the option table, with the name, unit and choices of the member
	limits           queentype.Range
	// toOption and fromOption convert the member's value. They are nil if it is the option's value.
	toOption, fromOption func(any) any
}

// spellings has the options that this API writes in another form than the option table. Each function
// turns the plain member into the members that stand for the option.
var spellings = map[string]func(queueOption) []queueOption{
	"order": func(order queueOption) []queueOption {
		ordered := order
		ordered.Name, ordered.Choices = "ordered", nil
		ordered.Help = "Another form of `order`: `true` is `partition`, and `false` is `none`. It is also `false` with `order=key`."
		ordered.toOption = func(v any) any { return queentype.OrderOf(v == false, false) }
		ordered.fromOption = func(v any) any { return v == queentype.OrderPartition }
		return []queueOption{ordered, order}
	},
	"retentionBytes": func(o queueOption) []queueOption { // a request may also have 0 for -1
		o.toOption = func(v any) any { n, _ := v.(int64); return o.Stored(n) }
		o.fromOption = func(v any) any {
			if n, _ := v.(int64); n >= 0 {
				return o.Shown(n)
			}
			return v
		}
		return []queueOption{o}
	},
	queentype.RetentionSeconds: func(o queueOption) []queueOption {
		o.Unit = queentype.Seconds
		o.toOption = func(v any) any { seconds, _ := v.(int64); return o.Stored(1000 * seconds) }
		o.fromOption = func(v any) any { // rounds up, because Kafka clients set milliseconds
			ms, _ := v.(int64)
			ms = o.Shown(ms)
			return ms/1000 + min(ms%1000, 1)
		}
		return []queueOption{o}
	},
}

// membersOf returns the members that stand for an option in a request.
func membersOf(row *queentype.Option) []queueOption {
	if row.Name == "" {
		return nil
	}
	o := queueOption{Option: *row, limits: *cmp.Or(row.HTTPRange, &queentype.Range{Min: row.Min, Max: row.Max})}
	if spell := spellings[row.Name]; spell != nil {
		return spell(o)
	}
	return []queueOption{o}
}

var queueOptions = func() (options []queueOption) {
	for _, row := range queentype.Options {
		if !row.TopLevel {
			options = append(options, membersOf(row)...)
		}
	}
	return options
}()

// set adds the member's value to a patch. A request may have both spellings of the order, if they agree.
func (o queueOption) set(p *queentype.OptionsPatch, v any) error {
	if o.toOption != nil {
		v = o.toOption(v)
	}
	if o.Field == "Order" && p.Order != nil {
		if (*p.Order == queentype.OrderPartition) != (v == queentype.OrderPartition) {
			return refuse("", "order and ordered are one setting, and disagree; send only order")
		}
		if *p.Order == queentype.OrderKey { // ordered=false says less
			return nil
		}
	}
	o.Set(p, v)
	return nil
}

// defaultValue returns the member's value in a queue that nobody has configured.
func (o queueOption) defaultValue() any { return o.value(new(queentype.DefaultOptions())) }

// read returns a value for set.
func (o queueOption) read(r *reader) (any, error) {
	switch o.defaultValue().(type) {
	case int64:
		return o.readNumber(r)
	case float64:
		return r.float()
	case bool:
		return r.boolean()
	case []string:
		groups := []string{}
		err := r.array(func(i int) error {
			if int64(i) == o.Max {
				return refuse("", "more than %d groups", i)
			}
			v, err := r.str()
			groups = append(groups, groupOf(string(v)))
			return err
		})
		return groups, err
	}
	if o.Choices != nil {
		return r.keyword(o.Choices...)
	}
	if c := r.next(); o.Rate && c >= '0' && c <= '9' { // 0 is no limit, and the engine says what any other number lacks
		number, err := r.raw()
		return string(number), err
	}
	v, err := r.str()
	if o.Pattern != "" {
		return parse.LowerPrefix(string(v)), err
	}
	return string(v), err
}

// readNumber leaves the engine to refuse a number above Max, with the code invalid_config.
func (o queueOption) readNumber(r *reader) (int64, error) {
	most := int64(math.MaxInt64)
	if o.HTTPRange != nil {
		most = o.HTTPRange.Max
	} else if o.Is32Bit() {
		most = math.MaxInt32
	}
	if o.Unit == "" {
		return r.integer(o.limits.Min, most)
	}
	in := map[queentype.Unit]unit{queentype.Seconds: inSeconds, queentype.Milliseconds: inMillis, queentype.Bytes: inBytes}[o.Unit]
	return r.amount(in, o.limits.Min, most)
}

// value returns the member's value for a response.
func (o queueOption) value(from *queentype.QueueOptions) any {
	v := o.Get(from)
	if groups, ok := v.([]string); ok {
		return convert(groups, func(g *string) string { return groupName(*g) })
	}
	if o.fromOption != nil {
		return o.fromOption(v)
	}
	return v
}

// encodeOptions returns a queue's options, with the read-only members windowFrom and retentionMs.
func encodeOptions(from *queentype.QueueOptions) json.RawMessage {
	b := []byte{'{'}
	for _, o := range queueOptions {
		if o.Field == "" && o.Get(from) == o.DefaultValue() { // storage and keyHash
			continue
		}
		if o.Name == "order" && from.Order != queentype.OrderKey { // an older client may change ordered, and send the rest back
			continue
		}
		b = append(appendString(b, o.Name), ':')
		switch v := o.value(from).(type) {
		case int64: // the most common type, without the cost of encode
			b = appendInt(b, v)
		default:
			b = append(b, encode(v)...)
		}
		switch o.Name {
		case "dedupWindowSeconds":
			b = appendString(append(b, `,"windowFrom":`...), string(from.WindowFrom))
		case queentype.RetentionSeconds:
			b = appendInt(append(b, `,"retentionMs":`...), from.RetentionMs)
		}
		b = append(b, ',')
	}
	b[len(b)-1] = '}'
	return b
}
