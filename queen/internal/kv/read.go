package kv

import (
	"context"
	"slices"

	"queenmq/queen/budget"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// read runs a read-only call in one statement.
func (svc *Store) read(ctx context.Context, ops []queentype.KVOp) (queentype.KVAnswer, error) {
	keys, pages := readArguments(ops)
	read := newRowCollector(len(keys), pages)
	if len(pages) > 0 {
		var err error
		first := slices.IndexFunc(ops, func(o queentype.KVOp) bool { return o.Op == queentype.KVGetPrefix })
		read.memory, err = svc.cfg.Responses.Page(ctx, ops[first].Room)
		if err != nil {
			return queentype.KVAnswer{}, err
		}
		defer read.memory.Close()
	}
	ctx, cancel := context.WithTimeout(ctx, svc.cfg.CallTimeout)
	defer cancel()
	if err := svc.db.KVRead(ctx, keys, pages, responseBytesMax, read.row); err != nil {
		return queentype.KVAnswer{}, dbcall.Wrap("read keys", err)
	}
	return read.response(ops), nil
}

// readArguments converts reads to the store's keys and pages. Each page requests one extra
// row to detect whether more follow.
func readArguments(ops []queentype.KVOp) (keys []store.KVKey, pages []store.KVPage) {
	for i := range ops {
		o := &ops[i]
		switch o.Op {
		case queentype.KVGet:
			keys = append(keys, store.KVKey{NS: o.NS, Key: o.Key})
		case queentype.KVGetMany:
			for _, k := range o.Keys {
				keys = append(keys, store.KVKey{NS: o.NS, Key: k})
			}
		default:
			limit := o.Limit
			if limit <= 0 {
				limit = queentype.KVPageDefault
			}
			pages = append(pages, store.KVPage{
				NS: o.NS, Prefix: o.Prefix, After: o.After, Rows: min(limit, queentype.KVPageMax) + 1, Values: !o.KeysOnly,
			})
		}
	}
	return keys, pages
}

// rowCollector gathers the rows of a read-only call.
type rowCollector struct {
	pages  []store.KVPage
	found  []*queentype.KVRow  // by key; nil if absent, and without a value if the response is full
	listed [][]queentype.KVRow // by page
	full   []bool              // by page: more rows follow
	left   int                 // bytes left of responseBytesMax
	memory *budget.Page        // of all pages, with their keys; nil without pages
}

func newRowCollector(keys int, pages []store.KVPage) *rowCollector {
	return &rowCollector{
		pages: pages, found: make([]*queentype.KVRow, keys), listed: make([][]queentype.KVRow, len(pages)), full: make([]bool, len(pages)),
		left: responseBytesMax,
	}
}

// row adds one row from the store.
func (k *rowCollector) row(r store.KVRow) {
	row := queentype.KVRow{Key: r.Key, Version: r.Version, ExpiresAt: r.ExpiresAt, UpdatedAt: r.UpdatedAt, Value: []byte(r.Value)}
	k.left -= len(r.Value)
	if r.Place < len(k.found) {
		if k.left < 0 {
			row.Value = nil
		}
		k.found[r.Place] = &row
		return
	}
	at := r.Place - len(k.found)
	withheld := k.pages[at].Values && r.Value == ""
	if !k.pages[at].Values {
		row.Value = nil
	}
	spent := k.left < 0 || k.memory.Full()
	if len(k.listed[at]) == 0 { // pagination must make progress, so the first row may exceed the limit
		spent = k.memory.Used > 2*responseBytesMax
	}
	if k.full[at] || withheld || spent || len(k.listed[at]) == k.pages[at].Rows-1 {
		k.full[at] = true
		return
	}
	k.memory.Used += budget.RowOverhead + budget.TextSize(r.Key) + len(r.Value)
	k.listed[at] = append(k.listed[at], row)
}

// response assigns the collected rows to ops.
func (k *rowCollector) response(ops []queentype.KVOp) queentype.KVAnswer {
	out := queentype.KVAnswer{Results: make([]queentype.KVResult, len(ops)), Lost: -1}
	key, page := 0, 0
	for i := range ops {
		o, r := &ops[i], &out.Results[i]
		switch o.Op {
		case queentype.KVGet:
			row := k.found[key]
			key++
			if row == nil {
				r.Reason, r.Key = "absent", o.Key
				continue
			}
			r.Applied, r.KVRow, r.Truncated = true, *row, row.Value == nil
		case queentype.KVGetMany:
			for _, name := range o.Keys {
				row := k.found[key]
				key++
				switch {
				case row == nil:
					r.Missing = append(r.Missing, name)
				case row.Value == nil:
					r.Truncated = true
				default:
					r.Rows = append(r.Rows, *row)
				}
			}
		default:
			r.Rows, r.Truncated = k.listed[page], k.full[page]
			if r.Truncated && len(r.Rows) == 0 {
				r.NextAfter = o.After
			} else if r.Truncated {
				r.NextAfter = r.Rows[len(r.Rows)-1].Key
			}
			page++
		}
	}
	return out
}
