package writer

import (
	"context"
	"fmt"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// settle applies the SQL result of a flush, and sets its next state. If the log has grown, the
// caller must wake the partition's readers.
func (w *Writer) settle(ctx context.Context, f *flush, r *store.SegmentResult) (grown bool) {
	if r.Next >= 0 {
		f.p.Observe(r.Epoch, r.LogStart, r.Next, r.Txn)
	}
	if !f.mayChange(r) {
		w.fail(f, errUnconfirmed)
		return false
	}
	switch r.Status {
	case store.SegmentStored, store.SegmentAlready:
		w.settleWithheld(f, r.Withheld)
		grown = w.stored(f, r)
		f.state = settled
		if len(f.withheld) > 0 && r.Status == store.SegmentAlready {
			// The results for the withheld messages were lost with an earlier response, so ask again
			// for those alone.
			f.state, f.unknown = needsEncoding, false
		}
	case store.SegmentEmpty:
		w.settleParts(f, r)
		f.state = settled
	case store.SegmentDuplicates:
		f.sendAll = len(f.withheld) > 0
		w.settleWithheld(f, r.Withheld)
		w.metrics.duplicates(LayerStore, len(r.Dups))
		f.dropDuplicates(r.Dups)
		w.settleDropped(f)
		w.settleFollowers(f) // before encode resets the leaders
		f.state = needsEncoding
	case store.SegmentHeld:
		w.failHeld(ctx, f, r)
		f.state = needsEncoding
	case store.SegmentWindowChanged:
		f.unfold()
		f.state = needsReload
	case store.SegmentBusy:
		f.lane = laneIsolated
	case store.SegmentSkipped:
		f.lane, stateOf(f.p).fastPathPause = max(f.lane, laneSkipped), fastPathPause
	case store.SegmentGone:
		w.partitionDeleted(f)
		f.state = settled
	default:
		panic(fmt.Sprintf("BUG: segment status %d", r.Status))
	}
	return grown
}

// stored completes a committed flush. If the log has grown, the caller must wake its readers.
func (w *Writer) stored(f *flush, r *store.SegmentResult) (grown bool) {
	// Acknowledge last, so that a client finds its own write in the log cache.
	defer w.settleParts(f, r)
	if r.End < r.Base {
		return false // only sequences advanced
	}
	w.updateDedupCache(f, r)
	whole := true
	served, stored := 0, 0
	for i, v := range r.Verdicts {
		if v != store.PartStored {
			whole = false
			continue
		}
		served += int(f.call.Parts[i].Size)
		stored += int(f.call.Parts[i].Bytes)
	}
	w.metrics.storedBytes.WithLabelValues("served").Add(float64(served))
	w.metrics.storedBytes.WithLabelValues("row").Add(float64(stored))
	if whole && r.Status == store.SegmentStored {
		w.cache(f, r)
	} else {
		w.logCache.Invalidate(f.p.ID) // the row may differ from f.data
	}
	w.onWrite(f.p)
	w.runs.stored(f.p.ID, &stateOf(f.p).unsorted, len(f.call.Hashes))
	w.metrics.stored.Add(float64(r.End - r.Base + 1))
	return true
}

// cache adds a committed flush to the log cache. A segment in a file is cheap to read back,
// so it is copied only for a partition with a caught-up reader.
func (w *Writer) cache(f *flush, r *store.SegmentResult) {
	onDisk := f.header.InObject && w.cfg.Objects.Local()
	if onDisk && !w.cfg.Tailed(f.p) {
		return
	}
	s, err := segment.New(r.Base, r.End, r.Epoch, r.CreatedAt, f.header, f.join())
	if err != nil {
		panic("BUG: a stored segment does not load: " + err.Error())
	}
	s.OnDisk = onDisk
	w.logCache.AddAsOf(f.p.ID, r.Epoch, s, f.began)
}

// settleParts delivers the result of each part to its caller.
func (w *Writer) settleParts(f *flush, r *store.SegmentResult) {
	at := 0 // offset within the segment as it was sent
	var again []*entry
	for i, e := range f.kafka {
		span := int(f.call.Parts[i].Span)
		items := f.natives[at : at+span]
		at += span
		if e == nil {
			for j, it := range items {
				off := r.Offsets[i] + int64(j)
				w.markUnchecked(f, it)
				it.settle(queentype.Queued, f.base.ID(off-r.Base), off, nil)
			}
			continue
		}
		if e.txn != nil {
			retry := e.txn.refused(r.Verdicts[i])
			if retry {
				again = append(again, e)
				continue
			}
		}
		res := queentype.Appended{BaseOffset: r.Offsets[i], LogStart: r.LogStart, CreatedAt: r.CreatedAt}
		var err error
		switch r.Verdicts[i] {
		case store.PartStored:
			w.countUnprotected(f.p.Queue, e)
			if e.info.LogAppendTime {
				res.LogAppendTime = time.UnixMilli(e.info.MaxTimestamp)
			}
		case store.PartResend:
			res.CreatedAt = time.Time{}
		case store.PartOutOfOrder:
			err = fmt.Errorf("%w: producer %d sent sequence %d", queentype.ErrOutOfOrderSequence, e.info.ProducerID, e.info.BaseSequence)
		case store.PartFenced:
			err = fmt.Errorf("%w: producer %d sent epoch %d", queentype.ErrProducerFenced, e.info.ProducerID, e.info.ProducerEpoch)
		case store.PartForgotten:
			// Clients take a duplicate as stored, but a producer that may start anywhere can have skipped this batch.
			kind := queentype.ErrOutOfOrderSequence
			if e.fromZero {
				kind = queentype.ErrDuplicateSequence
			}
			err = fmt.Errorf("%w: producer %d sent sequence %d", kind, e.info.ProducerID, e.info.BaseSequence)
		default:
			err = e.txnError(r.Verdicts[i])
		}
		if err != nil {
			res = queentype.Appended{BaseOffset: -1, LogStart: r.LogStart}
		}
		w.complete(e, res, err)
	}
	if len(again) > 0 {
		w.requeue(f.p, again, f.seg.deadline)
	}
	w.settleFollowers(f)
}

// countUnprotected counts the records of a stored batch that a resend could store again.
func (w *Writer) countUnprotected(q *catalog.Queue, e *entry) {
	if e.ids == nil || e.ids.WithoutID+e.ids.WithoutKey == 0 {
		return
	}
	w.metrics.withoutID.Add(float64(e.ids.WithoutID))
	if !q.Desc.Load().Options.DedupQueueWide && q.Describe().Partitions > 1 {
		w.metrics.withoutKey.Add(float64(e.ids.WithoutKey))
	}
}

// markUnchecked reports a message that was stored without a search for duplicates, although it has an
// id or its queue has a source.
func (w *Writer) markUnchecked(f *flush, it *pushItem) {
	if it.msg.ID == nil && it.basis != nil && it.basis.source != queentype.DedupSourceNone {
		w.metrics.withoutID.Inc()
	}
	if f.call.Window > 0 || it.msg.ID == nil {
		return
	}
	if it.uid && it.hi == f.base.Hi && it.lo == f.base.Lo {
		return // the generated id of a timer
	}
	it.out.Unchecked = true
	w.metrics.unchecked.Inc()
}

// dropDuplicates settles duplicate native messages and marks duplicate Kafka records.
func (f *flush) dropDuplicates(dups []store.Dup) {
	for _, d := range dups {
		if it := f.natives[d.Index]; it != nil {
			it.settleDuplicate(&d)
			continue
		}
		e, delta := f.record(int(d.Index))
		if e == nil || e.ids == nil {
			panic("BUG: a duplicate verdict for a message without an id")
		}
		e.drop(delta)
		if delta == 0 {
			e.first = d.Offset
			if d.Partition != 0 {
				e.first = -1 // Kafka's response cannot name another partition
			}
		}
	}
}

// settleWithheld settles the withheld messages that SQL confirmed as duplicates.
func (w *Writer) settleWithheld(f *flush, dups []store.Dup) {
	w.metrics.duplicates(LayerStore, len(dups))
	for _, d := range dups {
		f.withheld[d.Index].settleDuplicate(&d)
	}
}

// record returns the Kafka entry and offset delta at an index of the segment.
func (f *flush) record(index int) (e *entry, delta int) {
	for i, p := range f.call.Parts {
		if index < int(p.Span) {
			return f.kafka[i], index
		}
		index -= int(p.Span)
	}
	return nil, 0
}

// settleDropped completes batches that hold only duplicates and have no producer sequence
// to advance. Their base offset is that of the first record's original.
func (w *Writer) settleDropped(f *flush) {
	for _, e := range f.seg.entries {
		if e.batch != nil && e.left() == 0 && e.info.ProducerID < 0 {
			w.complete(e, queentype.Appended{BaseOffset: e.first, LogStart: f.p.Watermarks().LogStart}, nil)
		}
	}
}

// fail fails every unsettled entry of a flush.
func (w *Writer) fail(f *flush, err error) {
	for _, e := range f.seg.entries {
		w.failEntry(e, err)
	}
	f.state = settled
}

// failEntry fails a Kafka batch, or the unsettled messages of a push.
func (w *Writer) failEntry(e *entry, err error) {
	if e.batch != nil {
		w.complete(e, queentype.Appended{BaseOffset: -1, LogStart: -1}, err)
		return
	}
	for _, it := range e.items {
		if !it.settled {
			it.settle(queentype.Failed, [16]byte{}, -1, err)
		}
	}
}

// complete gives a Kafka entry its outcome and returns its bytes to the budget.
func (w *Writer) complete(e *entry, res queentype.Appended, err error) {
	if e.done() {
		return
	}
	if err != nil {
		now := time.Now()
		err = w.failedBatches.explain(e.producerKey(), &e.info, err, now)
		w.failedBatches.failed(e.producerKey(), &e.info, err, now)
		e.failed(err)
	} else {
		w.failedBatches.stored(e.producerKey(), &e.info)
		for _, again := range e.repeated {
			if again {
				w.metrics.duplicates(layerFlush, 1)
			}
		}
	}
	w.releaseAhead(e)
	w.budget.release(e.held) // first, so that the client's next append does not wait for it
	e.pending.Complete(res, err)
}
