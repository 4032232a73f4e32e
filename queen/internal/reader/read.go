package reader

import (
	"context"
	"slices"
	"time"

	"queenmq/queen/budget"
	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/record"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
)

// readState holds one item of a read and its result so far.
type readState struct {
	p           *catalog.Partition // nil if the item was rejected; result has the error
	item        queentype.ReadItem
	result      queentype.ReadAnswer
	segs        []*segment.Segment // the segments that back result.Batches
	recycle     bool               // recycle the result's buffers on Release
	committed   bool               // stop at result.LastStable; the same for all items of a read
	noReadAhead bool               // see store.ReadSpan
	loading     error              // set if the result is empty because an object is still being read
}

// appendBatches adds up to limit bytes of whole batches to the result and returns their
// size. With first, the first batch may exceed limit.
func (s *readState) appendBatches(segs []*segment.Segment, limit int, first bool) int {
	n, batches := 0, 0
	for _, seg := range segs {
		batches += len(seg.Batches)
	}
	if len(segs) > 1 && limit > 0 {
		s.result.Batches = slices.Grow(s.result.Batches, batches)
	}
	for _, seg := range segs {
		if s.committed {
			seg = seg.Below(s.result.LastStable)
		}
		before := len(s.result.Batches)
		var size int
		var all bool
		s.result.Batches, size, all = seg.AppendFrom(s.result.Batches, s.item.Offset, limit-n, first)
		if len(s.result.Batches) > before {
			s.segs = append(s.segs, seg)
			first = false
		}
		n += size
		if !all {
			break // continuing would leave a gap
		}
	}
	return n
}

// truncated reports whether the result ends before the readable records do.
func (s *readState) truncated() bool {
	next, end := s.item.Offset, s.result.HighWatermark
	if n := len(s.result.Batches); n > 0 {
		next = record.LastOffset(s.result.Batches[n-1]) + 1
	}
	if s.committed {
		end = s.result.LastStable
	}
	return next < end && s.loading == nil
}

// filled reports whether results of n bytes satisfy minBytes. Whole batches rarely reach a limit
// exactly, so a truncated result counts as its partition's limit, as in Kafka. If all are truncated,
// waiting would add nothing, unless the items are only a part of a session.
func filled(items []readState, n, minBytes int, partial bool) bool {
	if n >= minBytes || n == 0 {
		return n >= minBytes
	}
	all := !partial
	for i := range items {
		if s := &items[i]; s.truncated() {
			n += max(s.item.MaxBytes-sizeOf(s.result.Batches), 0)
		} else {
			all = false
		}
	}
	return all || n >= minBytes
}

func sizeOf(batches [][]byte) (n int) {
	for _, b := range batches {
		n += len(b)
	}
	return n
}

// Read returns one result per item, in order. It waits until MinBytes are available, an
// item fails, MaxWait passes or ctx is done. The caller must release every result.
func (rd *Reader) Read(ctx context.Context, r queentype.ReadRequest) ([]queentype.ReadAnswer, error) {
	items := make([]readState, len(r.Items))
	resolver := rd.catalog.Resolver(len(r.Items), func(i int) queentype.QueueRef { return r.Items[i].Partition.Queue })
	for i, it := range r.Items {
		p, err := resolver.Partition(ctx, it.Partition)
		if err == nil {
			err = rd.checkEpoch(it.CurrentEpoch)
		}
		items[i] = readState{p: p, item: it, recycle: true, committed: r.ReadCommitted}
		if err != nil {
			items[i].p, items[i].result = nil, errorResult(err)
		}
	}
	req := request{ReadRequest: r, sizeFactor: 1, punctual: r.MaxWait > 0}
	if r.Session != nil {
		if err := rd.joinSession(ctx, &req, items); err != nil {
			return nil, err
		}
	}
	held, err := rd.read(ctx, items, req)
	if err != nil {
		return nil, err
	}
	out, now := make([]queentype.ReadAnswer, len(items)), time.Now()
	for i := range items {
		out[i] = items[i].result
		// A consumer waits at the end of this partition even while others fill its responses.
		if (r.MaxWait > 0 || r.Session != nil) && out[i].Err == nil && out[i].HighWatermark == r.Items[i].Offset {
			rd.Watches.Add(items[i].p, now)
		}
		if budget.Reserved(&held.AnswerRoom) > 0 {
			out[i].Room = &held.AnswerRoom
		}
	}
	return out, nil
}

func errorResult(err error) queentype.ReadAnswer {
	return queentype.ReadAnswer{Err: err, LogStart: -1, HighWatermark: -1, LastStable: -1}
}

// read fills in the items' results and returns their memory reservation, which the caller
// must release.
func (rd *Reader) read(ctx context.Context, items []readState, r request) (held *reservation, err error) {
	held = &reservation{}
	defer func() {
		if err != nil {
			held.Release()
			for i := range items {
				items[i].result.Release()
			}
		}
	}()
	return held, rd.readOrWait(ctx, items, r, held)
}

// readOrWait is the long-poll loop: it reads, waits for a write if there is too little data,
// and reads again. A slow object delays the response only while there is nothing else to return.
func (rd *Reader) readOrWait(ctx context.Context, items []readState, r request, held *reservation) error {
	rd.syncEpoch()
	bytesMax := min(r.MaxBytes, rd.cfg.ReadBytesMax)
	deadline := time.Now().Add(r.MaxWait)
	for waiter := r.waiter; ; {
		held.Release() // from the previous attempt
		budget := &attemptBudget{held: &held.AnswerRoom, pool: rd.responseBudget, bytesMax: bytesMax, sizeFactor: r.sizeFactor}
		n, failed, err := rd.readOnce(ctx, items, r.MinBytes, budget)
		budget.settle(items)
		held.bytesMax = budget.bytesMax
		if err != nil {
			return err
		}
		polling := !r.once && slices.ContainsFunc(items, func(s readState) bool { return s.loading != nil })
		loading := polling && n == 0
		if failed || !loading && (r.MaxWait <= 0 || filled(items, n, min(r.MinBytes, budget.bytesMax), r.partial)) {
			return nil
		}
		// Watch even if a slow read used up the wait, or every later fetch would read again.
		rd.watch(items)
		if time.Until(deadline) <= 0 && (!loading || r.punctual) {
			return nil
		}
		if waiter == nil {
			// Read again after registering, so a write in between is not missed.
			waiter, err = rd.registerWaiter(items)
			if err == nil {
				defer waiter.Close()
			} else if more, err := rd.awaitWithoutSlot(ctx, loading); err != nil || !more {
				return err
			}
			continue
		}
		if polling {
			if err := rd.awaitLoading(ctx, waiter); err != nil {
				return err
			}
		} else if more, err := rd.awaitWatching(ctx, items, waiter, deadline); err != nil || !more {
			return err
		}
		if r.waiter != nil {
			return queentype.ErrReadAgain
		}
	}
}

// request is a ReadRequest with the settings that depend on the caller.
type request struct {
	queentype.ReadRequest
	sizeFactor int  // bytes of response budget per batch byte
	once       bool // do not wait for a slow object either
	// punctual ends the wait for a slow object at MaxWait, because a Kafka fetch blocks its
	// connection. Other callers may take an empty result for the end of the log.
	punctual bool

	waiter  *Waiter // of the request's session, or nil
	partial bool    // the session has more partitions than the request
}

// reservation is the memory that a request holds.
type reservation struct {
	queentype.AnswerRoom
	bytesMax int // the read's effective byte limit
}
