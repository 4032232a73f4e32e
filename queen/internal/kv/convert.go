package kv

import (
	"fmt"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// ToStore converts validated operations for the store. spans[i] is the half-open range of
// call that belongs to ops[i].
func ToStore(ops []queentype.KVOp) (call []store.KVOp, spans [][2]int, err error) {
	var none int64
	for i := range ops {
		o := &ops[i]
		from := len(call)
		switch o.Op {
		case queentype.KVGetPrefix:
			return nil, nil, atOp(ops, i, fmt.Errorf("%w: getPrefix is allowed only in read-only calls; send it separately", queentype.ErrInvalidRequest))
		case queentype.KVGetMany:
			for _, k := range o.Keys {
				call = append(call, store.KVOp{Op: "get", NS: o.NS, Key: k})
			}
		default:
			c := store.KVOp{
				Op: string(o.Op), NS: o.NS, Key: o.Key, Value: string(o.Value), Expect: o.Expect, TTL: o.TTLSeconds,
				Delta: o.Delta, Low: o.Min, High: o.Max, Required: o.Required,
			}
			if o.Op == queentype.KVPutIfAbsent {
				c.Op, c.Expect = "put", &none
			}
			call = append(call, c)
		}
		spans = append(spans, [2]int{from, len(call)})
	}
	return call, spans, nil
}

// FromStore converts the store's results, using the spans from ToStore.
func FromStore(ops []queentype.KVOp, spans [][2]int, a store.KVAnswer) queentype.KVAnswer {
	out := queentype.KVAnswer{Results: make([]queentype.KVResult, len(ops)), Lost: -1}
	left := responseBytesMax
	for i := range ops {
		o, r := &ops[i], &out.Results[i]
		for k, s := range a.Results[spans[i][0]:spans[i][1]] {
			if a.Lost != nil && *a.Lost == spans[i][0]+k {
				out.Lost = i
			}
			row := queentype.KVRow{Key: o.Key, Version: s.Version, ExpiresAt: dbcall.TimeFromMicros(s.Expires), UpdatedAt: dbcall.TimeFromMicros(s.Updated)}
			switch {
			case s.Value != nil:
				row.Value = []byte(*s.Value)
			case s.Applied && o.Value != nil:
				row.Value = o.Value
			}
			if o.Op != queentype.KVGetMany {
				r.Applied, r.Reason, r.KVRow = s.Applied, s.Reason, row
				left -= len(row.Value)
				if left < 0 {
					r.Value, r.Truncated = nil, row.Value != nil
				}
				continue
			}
			row.Key = o.Keys[k]
			addRow(r, row, s.Applied, &left)
		}
	}
	if out.Lost >= 0 {
		for i := range out.Results {
			if r := &out.Results[i]; r.Applied && !isRead(&ops[i]) {
				*r = queentype.KVResult{Reason: "rolled_back", KVRow: queentype.KVRow{Key: ops[i].Key}}
			}
		}
	}
	return out
}

// addRow records one row of a getMany and subtracts its size from left.
func addRow(r *queentype.KVResult, row queentype.KVRow, exists bool, left *int) {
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
