package writer

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"queenmq/dedup"
	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store/delay"
)

// pushCall tracks one call of Push. It is done when every item is settled.
type pushCall struct {
	from origin
	open atomic.Int64
	done chan struct{}
}

func (p *pushCall) finish() {
	open := p.open.Add(-1)
	if open == 0 {
		close(p.done)
	}
}

// pushPlan is a push request grouped by partition.
type pushPlan struct {
	shares    []*pushShare // in order of first appearance
	followers []pushFollower
	size      int  // bytes to be written
	distinct  bool // the messages to write have distinct hashes
}

// pushShare holds the messages of a push for one partition.
type pushShare struct {
	p     *catalog.Partition
	items []*pushItem
}

// pushFollower holds the indexes of a repeated message and of its first occurrence.
type pushFollower struct{ at, leader int }

// Push stores messages and returns one result per message, in order. Within a request the
// first message with a given queue, partition and id wins, even without a dedup window.
// A message whose id is in an open Kafka transaction waits briefly, and then fails with queentype.ErrIDHeld.
//
// If ctx ends first, the results are ErrOutcomeUnknown. The write may then continue, so the
// caller must not modify msgs.
func (w *Writer) Push(ctx context.Context, msgs []queentype.Message) []queentype.Pushed {
	from := w.originOf(ctx)
	out := w.pushOnce(ctx, from, msgs)
	var retries pushRetries
	for {
		at, pause := retries.next(out, time.Now())
		if at == nil {
			return out
		}
		if pause > 0 {
			delay.Sleep(ctx, pause)
			if ctx.Err() != nil {
				return out
			}
		}
		again := make([]queentype.Message, len(at))
		for i, index := range at {
			again[i] = msgs[index]
		}
		for i, result := range w.pushOnce(ctx, from, again) {
			out[at[i]] = result
		}
	}
}

// pushOnce is Push with the cached state of the queues.
func (w *Writer) pushOnce(ctx context.Context, from origin, msgs []queentype.Message) []queentype.Pushed {
	out := make([]queentype.Pushed, len(msgs))
	pu := &pushCall{from: from, done: make(chan struct{})}
	pu.open.Store(1) // held until all items are enqueued
	plan := w.planPush(ctx, msgs, out, pu)
	size := plan.size
	if size > 0 {
		if err := w.budget.acquire(ctx, size); err != nil {
			plan.refuse(err)
			size = 0
		}
	}
	for _, s := range plan.shares {
		pu.open.Add(int64(len(s.items)))
	}
	var idle []*catalog.Partition
	for _, s := range plan.shares {
		idle = w.addPush(idle, s.p, s.items, plan.distinct)
	}
	w.markReady(idle...)
	pu.finish()
	select {
	case <-pu.done:
		w.budget.release(size)
	case <-ctx.Done():
		// The write continues and still uses out. A retry learns its result.
		go func() { <-pu.done; w.budget.release(size) }()
		return unknownPushes(msgs)
	}
	for _, f := range plan.followers {
		out[f.at] = out[f.leader]
		if out[f.leader].Status == queentype.Queued {
			out[f.at].Status = queentype.Duplicate
		}
		if out[f.at].Status == queentype.Duplicate {
			w.metrics.duplicates(LayerRequest, 1)
		}
	}
	return out
}

// planPush validates messages, resolves their partitions and folds ids repeated in the
// request. It writes the errors of rejected messages to out.
func (w *Writer) planPush(ctx context.Context, msgs []queentype.Message, out []queentype.Pushed, pu *pushCall) (plan pushPlan) {
	firsts := requestFirsts.Get().(*dedup.Firsts)
	byPartition := map[*catalog.Partition]*pushShare{}
	var routes []Route
	_ = w.cfg.Retrier.WhileUnavailable(ctx, pu.from.deadline, func() error { // each route keeps its error
		routes = w.Route(ctx, msgs, RouteCreate)
		for i := range routes {
			if dbcall.IsAway(routes[i].Err) {
				return routes[i].Err
			}
		}
		return nil
	})
	var s *pushShare // the previous message's share
	for i := range routes {
		r := &routes[i]
		out[i] = queentype.Pushed{Status: queentype.Failed, TransactionID: msgs[i].ID, Partition: msgs[i].Partition, Offset: -1, Err: r.Err}
		if r.Err != nil {
			continue
		}
		if p := r.Partition; s == nil || s.p != p {
			s = byPartition[p]
			if s == nil {
				s = &pushShare{p: p}
				if len(plan.shares) == 0 { // most requests have one partition
					s.items = make([]*pushItem, 0, len(msgs))
				}
				byPartition[p] = s
				plan.shares = append(plan.shares, s)
			}
		}
		it, m := &r.item, r.Message()
		it.out, it.push = &out[i], pu
		out[i].Partition, out[i].TransactionID = s.p.Name, m.ID
		l, follows := firsts.Lead(m.Queue, s.p.Name, m.ID, it.hash, i)
		if follows {
			plan.followers = append(plan.followers, pushFollower{i, l})
			continue
		}
		s.items = append(s.items, it)
		plan.size += it.size
	}
	plan.distinct = firsts.Apart()
	firsts.Reset()
	if len(msgs) <= pooledFirstsMax {
		requestFirsts.Put(firsts)
	}
	return plan
}

// refuse gives all messages that were to be written the same error.
func (p *pushPlan) refuse(err error) {
	for _, s := range p.shares {
		for _, it := range s.items {
			it.out.Err = err
		}
	}
	p.shares = nil
}

// unknownPushes returns the results of a request that ended before its write did.
func unknownPushes(msgs []queentype.Message) []queentype.Pushed {
	out := make([]queentype.Pushed, len(msgs))
	for i := range out {
		out[i] = queentype.Pushed{
			Status: queentype.Failed, TransactionID: msgs[i].ID, Partition: msgs[i].Partition, Offset: -1,
			Err: fmt.Errorf("%w: the request ended before the write was confirmed; retry", queentype.ErrOutcomeUnknown),
		}
	}
	return out
}

// requestFirsts pools hash tables, like segmentFirsts.
var requestFirsts = sync.Pool{New: func() any { return new(dedup.Firsts) }}

// addPush cuts one push's messages for a partition into entries of at most a segment.
func (w *Writer) addPush(idle []*catalog.Partition, p *catalog.Partition, items []*pushItem, distinct bool) []*catalog.Partition {
	var first *entry
	for link := &first; len(items) > 0; link = &(*link).next {
		n, size := 0, 0
		for n < len(items) {
			s := items[n].size
			if n > 0 && size+s > w.cfg.SegmentBytesMax {
				break
			}
			size += s
			n++
		}
		*link = &entry{origin: items[0].push.from, items: items[:n:n], distinct: distinct, ref: queentype.QueueRef{Name: items[0].msg.Queue}}
		items = items[n:]
	}
	for e := first; e != nil; e = e.next {
		idle = w.add(idle, p, e)
	}
	return idle
}
