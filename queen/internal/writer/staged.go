package writer

import (
	"cmp"
	"context"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// Staged is a segment that another service stores with its own SQL call, atomically
// with other changes. It serves one attempt and is not safe for concurrent use.
//
//  1. Call [Writer.Route], then [Writer.Stage] for each partition and [Staged.Add] for each message.
//  2. Call [Writer.Reserve] if clients control how much is staged at once.
//  3. Call [Writer.AcquireBarriers] for the partitions that already exist.
//  4. Pass the result of [Staged.Encode] to the SQL call.
//  5. Report the result with [Staged.Stored], [Staged.Duplicates] or
//     [Staged.PartitionDeleted]. Other results need no report.
//  6. Release the barriers and the reservation.
type Staged struct {
	w     *Writer
	flush flush
	entry entry
	push  pushCall
}

// Stage starts an empty segment for p. If the SQL call creates the partition, p is a
// placeholder with ID 0.
func (w *Writer) Stage(p *catalog.Partition) *Staged {
	s := &Staged{w: w}
	s.flush = flush{p: p, began: time.Now(), sendAll: true, seg: &openSegment{entries: []*entry{&s.entry}}}
	s.push.open.Store(1) // never reaches zero, because nothing waits for this push
	return s
}

// Add appends a message that was routed to the segment's partition. Its result is written to out
// when reported.
func (s *Staged) Add(r *Route, out *queentype.Pushed) {
	it := r.item
	it.out, it.push = out, &s.push
	s.entry.items = append(s.entry.items, &it)
	s.push.open.Add(1)
}

// Size returns the bytes to reserve for the staged messages.
func (s *Staged) Size() int { return s.entry.size() }

// Reserve takes bytes from the memory budget for uncommitted writes, waiting until ctx
// ends. Call it before AcquireBarriers: writes behind a barrier hold budget too.
func (w *Writer) Reserve(ctx context.Context, bytes int) (release func(), err error) {
	if err := w.budget.acquire(ctx, bytes); err != nil {
		return nil, err
	}
	return func() { w.budget.release(bytes) }, nil
}

// SetIDBase makes Encode use message ids that were assigned earlier.
func (s *Staged) SetIDBase(base queentype.IDBase) { s.flush.base, s.flush.fixedBase = base, true }

// SetPartition replaces a placeholder with the partition that the SQL call created.
func (s *Staged) SetPartition(p *catalog.Partition) { s.flush.p = p }

// Encode returns the segment for the SQL call. At least one message must be staged.
// After a lost response, send the same value again.
func (s *Staged) Encode(ctx context.Context) (store.Segment, error) {
	s.flush.seg.deadline, _ = ctx.Deadline()
	s.w.prepare(ctx, &s.flush)
	if s.flush.state == settled {
		return store.Segment{}, cmp.Or(s.entry.items[0].out.Err, queentype.ErrUnavailable)
	}
	return s.flush.call, nil
}

// Claims reports whether the ids of the encoded segment need rows in dedup_index.
func (s *Staged) Claims() bool { return s.flush.claims }

// Positions returns the index in the encoded segment of each message that was added. With
// a dedup window, messages that repeat an id share the index of the first.
func (s *Staged) Positions() []int32 {
	index := make(map[*pushItem]int32, len(s.flush.natives))
	for i, it := range s.flush.natives {
		index[it] = int32(i)
	}
	positions := make([]int32, len(s.entry.items))
	for i, it := range s.entry.items {
		positions[i] = index[cmp.Or(it.leader, it)]
	}
	return positions
}

// Stored reports that the segment was committed under the given id base. It updates
// the watermarks and caches, wakes readers and fills in the messages' results.
func (s *Staged) Stored(r *store.SegmentResult, base queentype.IDBase) {
	w, f := s.w, &s.flush
	if r.Next >= 0 {
		f.p.Observe(r.Epoch, r.LogStart, r.Next, r.Txn)
	}
	if base == f.base {
		grown := w.stored(f, r)
		if grown {
			w.waiters.Wake(f.p.ID)
		}
		return
	}
	// An earlier attempt committed, so the stored bytes differ from this encoding.
	w.logCache.Invalidate(f.p.ID)
	w.onWrite(f.p)
	w.waiters.Wake(f.p.ID)
	for i, it := range f.natives {
		w.markUnchecked(f, it)
		it.settle(queentype.Queued, base.ID(int64(i)), r.Base+int64(i), nil)
	}
}

// Duplicates reports that ids of the segment are already stored. It fills in their results and returns
// their messages.
func (s *Staged) Duplicates(ctx context.Context, dups []*store.Dup) (msgs []*queentype.Message) {
	compacted := s.flush.p.Queue.Desc.Load().Options.CleanupCompact
	s.w.readOriginalIDs(ctx, s.flush.p.ID, dups, compacted)
	for _, d := range dups {
		it := s.flush.natives[d.Index]
		it.settleDuplicate(d)
		msgs = append(msgs, it.msg)
	}
	return msgs
}

// PartitionDeleted reports that the partition no longer exists, and evicts it from the caches.
func (s *Staged) PartitionDeleted() { s.w.evict(s.flush.p) }
