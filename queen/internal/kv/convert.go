package kv

import (
	"fmt"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/model"
	"queenmq/store"
)

// ToStore converts validated operations for the store. spans[i] is the half-open range of
// call that belongs to ops[i].
func ToStore(ops []Op) (call []store.KVOp, spans [][2]int, err error) {
	var none int64
	for i := range ops {
		o := &ops[i]
		from := len(call)
		switch o.Op {
		case GetPrefix:
			return nil, nil, atOp(ops, i, fmt.Errorf("%w: getPrefix is allowed only in read-only calls; send it separately", model.ErrInvalidRequest))
		case GetMany:
			for _, k := range o.Keys {
				call = append(call, store.KVOp{Op: "get", NS: o.NS, Key: k})
			}
		default:
			c := store.KVOp{
				Op: string(o.Op), NS: o.NS, Key: o.Key, Value: string(o.Value), Expect: o.Expect, TTL: o.TTLSeconds,
				Delta: o.Delta, Low: o.Min, High: o.Max, Required: o.Required,
			}
			if o.Op == PutIfAbsent {
				c.Op, c.Expect = "put", &none
			}
			call = append(call, c)
		}
		spans = append(spans, [2]int{from, len(call)})
	}
	return call, spans, nil
}

// FromStore converts the store's results, using the spans from ToStore.
func FromStore(ops []Op, spans [][2]int, a store.KVAnswer) Response {
	out := Response{Results: make([]Result, len(ops)), Lost: -1}
	left := responseBytesMax
	for i := range ops {
		o, r := &ops[i], &out.Results[i]
		for k, s := range a.Results[spans[i][0]:spans[i][1]] {
			if a.Lost != nil && *a.Lost == spans[i][0]+k {
				out.Lost = i
			}
			row := KVRow{Key: o.Key, Version: s.Version, ExpiresAt: dbcall.TimeFromMicros(s.Expires), UpdatedAt: dbcall.TimeFromMicros(s.Updated)}
			switch {
			case s.Value != nil:
				row.Value = []byte(*s.Value)
			case s.Applied && o.Value != nil:
				row.Value = o.Value
			}
			if o.Op != GetMany {
				r.Applied, r.Reason, r.KVRow = s.Applied, s.Reason, row
				left -= len(row.Value)
				if left < 0 {
					r.Value, r.Truncated = nil, row.Value != nil
				}
				continue
			}
			row.Key = o.Keys[k]
			r.add(row, s.Applied, &left)
		}
	}
	if out.Lost >= 0 {
		for i := range out.Results {
			if r := &out.Results[i]; r.Applied && !ops[i].isRead() {
				*r = Result{Reason: "rolled_back", KVRow: KVRow{Key: ops[i].Key}}
			}
		}
	}
	return out
}

// add records one row of a getMany and subtracts its size from left.
func (r *Result) add(row KVRow, exists bool, left *int) {
	switch {
	case !exists:
		r.Missing = append(r.Missing, row.Key)
	case *left < len(row.Value):
		*left, r.Truncated = 0, true
	default:
		*left -= len(row.Value)
		r.Rows = append(r.Rows, row)
	}
}
