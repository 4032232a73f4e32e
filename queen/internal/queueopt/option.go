package queueopt

import (
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"queenmq/queen/internal/model"
	"queenmq/queen/queentype"
)

// Option reads and sets one queue option.
type Option struct{ *model.OptionSpec }

// Options has an Option for each row of model.OptionSpecs.
var Options = func() (all []*Option) {
	for _, spec := range model.OptionSpecs {
		all = append(all, &Option{spec})
	}
	return all
}()

// Get returns the option's value.
func (o *Option) Get(from *queentype.QueueOptions) any { return o.Value(from) }

// ConfigValue returns the option's value as the text of its topic config.
func (o *Option) ConfigValue(from *queentype.QueueOptions) string {
	switch v := o.Get(from).(type) {
	case float64:
		return strconv.FormatFloat(v, 'f', -1, 64)
	case []string:
		return strings.Join(groupNames(v), ",")
	case int64:
		if o.Field == "DedupMaxIDs" && (v == 0 || v == math.MaxInt64) { // both are stored as no limit
			return "-1"
		}
	}
	return fmt.Sprint(o.Get(from))
}

// IsZero reports whether the option's field is zero, or an empty list.
func (o *Option) IsZero(in *queentype.QueueOptions) bool {
	f := o.FieldOf(in)
	return f.IsZero() || f.Kind() == reflect.Slice && f.Len() == 0
}

// DefaultValue returns the option's value in DefaultOptions.
func (o *Option) DefaultValue() any { return o.Get(&defaultOptions) }

// Is32Bit reports whether the option is a number that PostgreSQL and Kafka hold in 32 bits.
func (o *Option) Is32Bit() bool { return o.FieldOf(&defaultOptions).Kind() == reflect.Int }

// Set adds a value of the type that Get returns to a patch. It does not validate the value.
func (o *Option) Set(p *queentype.OptionsPatch, value any) {
	text, _ := value.(string)
	switch {
	case o.Field == "CleanupCompact": // cleanup.policy has two fields
		p.CleanupCompact, p.CleanupDelete = new(strings.Contains(text, "compact")), new(strings.Contains(text, "delete"))
		return
	case o.Field == "KeyOrder": // so has order
		p.KeyOrder, p.Unordered = new(text == model.OrderKey), new(text != model.OrderPartition)
		return
	case o.Field == "":
		if p.Configs == nil {
			p.Configs = map[string]*string{}
		}
		p.Configs[o.Config] = &text
		return
	}
	f := o.FieldOf(p)
	f.Set(reflect.New(f.Type().Elem()))
	f = f.Elem()
	if f.Kind() == reflect.Bool && o.Choices != nil {
		value = slices.Index(o.Choices, text) == 1
	} else if enabled, ok := value.(bool); ok {
		value = enabled != o.Negated
	}
	f.Set(reflect.ValueOf(value).Convert(f.Type()))
}

// In reports whether a patch sets the option.
func (o *Option) In(p *queentype.OptionsPatch) bool {
	if o.Field != "" {
		return !o.FieldOf(p).IsNil()
	}
	_, named := p.Configs[o.Config]
	return named
}
