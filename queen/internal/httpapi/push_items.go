package httpapi

import (
	"slices"
	"unsafe"

	"queenmq/queen/queentype"
)

// idBytesMax is the maximum length of a transactionId.
const idBytesMax = 65_535

// pushItems holds the items of a push, in request order. The messages point into the request body,
// except for values that had to be decoded.
type pushItems struct {
	msgs []queentype.Message
	// refused maps the index of each invalid item to its error. It is nil if all are valid.
	refused map[int]*bodyError
}

// itemBytes is the budget charged per item in addition to the body. It covers the message, its
// result and its part of the response.
const itemBytes = int64(unsafe.Sizeof(queentype.Message{})+unsafe.Sizeof(queentype.Pushed{})) + 256

// itemsPerTake is the number of items for which budget is reserved at a time.
const itemsPerTake = 256

// readPush parses {"items":[…]}. It returns an error only if the request as a whole must fail, for
// example on invalid JSON. An invalid item is recorded in refused.
func (x *exchange) readPush() (*pushItems, error) {
	r, err := x.jsonBody()
	if err != nil {
		return nil, err
	}
	var items *pushItems
	err = r.object(func(name []byte) error {
		if string(name) != "items" {
			if _, err := r.raw(); err != nil {
				return err
			}
			return refuse("unknown_field", `is not recognized: {"items":[{"queue":…, "payload":…}, …]} is expected`)
		}
		if items != nil {
			return repeated()
		}
		items = &pushItems{msgs: x.memory().msgs[:0]}
		return r.array(func(i int) error { return x.readItem(r, items, i) })
	})
	if err != nil {
		return nil, err
	}
	if err := r.end(); err != nil {
		return nil, err
	}
	if items == nil {
		return nil, badRequest("invalid_request", `body: "items" is missing`)
	}
	x.memory().msgs = items.msgs
	return items, nil
}

func (x *exchange) readItem(r *reader, items *pushItems, i int) error {
	if i == x.s.cfg.PushItemsMax {
		return tooManyItems(i, "items")
	}
	if i%itemsPerTake == 0 {
		if err := x.take(itemsPerTake * itemBytes); err != nil {
			return err
		}
	}
	start := r.pos
	d := itemReader{r: r}
	if i > 0 {
		d.last = &items.msgs[i-1]
	}
	err := r.object(d.member)
	if err == nil && d.bad == nil {
		d.bad = d.missing()
	}
	if e, is := err.(*bodyError); is && !e.fatal { //nolint:errorlint // the reader does not wrap its errors
		d.bad = e // not an object
	} else if err != nil {
		return err
	}
	if len(items.msgs) == cap(items.msgs) {
		// Estimate the number of remaining items from the size of this one, but do not grow for
		// more items than the budget was charged for.
		more := 1 + (len(r.src)-r.pos)/max(1, r.pos-start)
		items.msgs = slices.Grow(items.msgs, min(more, itemsPerTake-i%itemsPerTake))
	}
	items.msgs = append(items.msgs, d.msg)
	if d.bad != nil {
		if items.refused == nil {
			items.refused = make(map[int]*bodyError)
		}
		items.refused[i] = d.bad
	}
	return nil
}

// itemReader parses one item. It keeps the first error and still consumes the rest of the item.
type itemReader struct {
	r    *reader
	msg  queentype.Message
	last *queentype.Message // the previous item, whose name strings are reused if equal
	seen uint32             // the saw* bits of the fields read so far
	bad  *bodyError
}

// Bits for itemReader.seen. Alternative fields, such as key and keyBase64, share a bit, so that an
// item can set only one of them.
const (
	sawQueue = 1 << iota
	sawPartition
	sawValue
	sawID
	sawKey
	sawHeaders
	sawTrace
)

func (d *itemReader) member(name []byte) error {
	err := d.read(name)
	if e, is := err.(*bodyError); is && !e.fatal { //nolint:errorlint // the reader does not wrap its errors
		if d.bad == nil {
			d.bad = e
			_ = under(show(name), e)
		}
		return nil
	}
	return err
}

func (d *itemReader) read(name []byte) (err error) {
	r := d.r
	var present bool
	switch string(name) {
	case "queue":
		err = d.once(sawQueue, "queue")
		if err == nil {
			d.msg.Queue, err = d.name(r.str, func(m *queentype.Message) string { return m.Queue })
		}
	case "partition":
		present, err = d.optional(sawPartition, "partition")
		if present {
			d.msg.Partition, err = d.name(r.identifier, func(m *queentype.Message) string { return m.Partition })
			if err == nil && d.msg.Partition == "" {
				err = refuse("invalid_name", "is empty; omit it to use %q", queentype.DefaultPartition)
			}
		}
	case "payload", "data":
		err = d.once(sawValue, oneValue)
		if err == nil {
			d.msg.Value, err = r.raw()
		}
	case "dataBase64", "payloadBase64":
		err = d.once(sawValue, oneValue)
		if err == nil {
			d.msg.Value, err = r.base64()
		}
	case "tombstone":
		err = d.once(sawValue, oneValue)
		if err == nil {
			var yes bool
			yes, err = r.boolean()
			if err == nil && !yes {
				err = refuse("", "must be true or omitted")
			}
		}
	case "transactionId":
		present, err = d.optional(sawID, "transactionId or transactionIdBase64")
		if present {
			d.msg.ID, err = d.id(r.identifier())
		}
	case "transactionIdBase64":
		present, err = d.optional(sawID, "transactionId or transactionIdBase64")
		if present {
			d.msg.ID, err = d.id(r.base64())
		}
	case "key":
		present, err = d.optional(sawKey, "key or keyBase64")
		if present {
			d.msg.Key, err = r.identifier()
		}
	case "keyBase64":
		present, err = d.optional(sawKey, "key or keyBase64")
		if present {
			d.msg.Key, err = r.base64()
		}
	case "headers":
		present, err = d.optional(sawHeaders, "headers")
		if present {
			d.msg.Headers, err = r.headers()
		}
	case "traceId":
		present, err = d.optional(sawTrace, "traceId")
		if present {
			var v []byte
			v, err = r.identifier()
			d.msg.TraceID = string(v)
		}
	default:
		err = pushItemHints.unknownField(r, name)
	}
	return err
}

const oneValue = "payload, data, dataBase64 or tombstone"

// optional is once for a field that may be null. It consumes a null, and reports whether another
// value follows.
func (d *itemReader) optional(bit uint32, what string) (present bool, _ error) {
	if err := d.once(bit, what); err != nil {
		return false, err
	}
	null := d.r.skipNull()
	return !null, nil
}

// once marks a field as seen. If its bit is already set, once consumes the value and returns an
// error.
func (d *itemReader) once(bit uint32, what string) error {
	if d.seen&bit == 0 {
		d.seen |= bit
		return nil
	}
	if _, err := d.r.raw(); err != nil {
		return err
	}
	return refuse("", "conflicts with an earlier field; set %s only once", what)
}

// name reads a queue or partition name. If it equals the previous item's, it reuses that string to
// avoid an allocation.
func (d *itemReader) name(read func() ([]byte, error), of func(*queentype.Message) string) (string, error) {
	v, err := read()
	if err != nil {
		return "", err
	}
	if d.last != nil && of(d.last) == string(v) {
		return of(d.last), nil
	}
	return string(v), nil
}

func (d *itemReader) id(v []byte, err error) ([]byte, error) {
	switch {
	case err != nil:
		return nil, err
	case len(v) == 0:
		return nil, refuse("invalid_transaction_id", "is empty; omit it to have an id generated")
	case len(v) > idBytesMax:
		return nil, refuse("invalid_transaction_id", "is %d bytes long; the limit is %d", len(v), idBytesMax)
	}
	return v, nil
}

func (d *itemReader) missing() *bodyError {
	switch {
	case d.seen&sawQueue == 0:
		return refuse("", "queue is missing")
	case d.seen&sawValue == 0:
		return refuse("", "one of %s is missing", oneValue)
	}
	return nil
}
