package writer

import (
	"context"
	"errors"
	"slices"
	"time"

	"queenmq/dedup"
	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// prepare encodes a flush, under a new id base unless that is fixed. It settles the flush if
// that fails or nothing is left to store.
func (w *Writer) prepare(ctx context.Context, f *flush) {
	if len(f.seg.entries) == 0 {
		f.state = settled
		return
	}
	m := f.p.Watermarks()
	if !m.Known && !m.Loaded {
		var err error
		m, err = w.loadWatermarks(ctx, f)
		if err != nil {
			w.fail(f, err)
			return
		}
	}
	if f.state == needsReload {
		err := w.retrierOf(f).WhileUnavailable(ctx, f.seg.deadline, func() error { return w.catalog.Reload(ctx, f.p.Queue) })
		if err != nil && !errors.Is(err, queentype.ErrUnknownQueueID) && !errors.Is(err, queentype.ErrUnknownQueue) {
			w.fail(f, err)
			return
		}
		f.returnStale()
	}
	if err := w.catalog.RequireWritable(ctx, f.p.Queue); err != nil {
		w.fail(f, err)
		return
	}
	options := f.p.Queue.Describe().Options
	window := options.DedupWindowSeconds
	f.readIDs(options.DedupSource, w.cfg.DecompressedBytesMax, w.failEntry)
	for _, e := range f.seg.entries {
		if e.behindHeld {
			e.failFromHeld(nil)
		}
	}
	if !f.fixedBase {
		f.base = segment.NewIDBase(time.Now())
	}
	rest := f.cut(window)
	if len(rest) > 0 {
		w.requeue(f.p, rest, f.seg.deadline)
	}
	kafka := slices.ContainsFunc(f.seg.entries, func(e *entry) bool { return e.batch != nil && !e.done() })
	hint, err := w.encodeAndAsk(f, m, &options, kafka)
	if err != nil {
		w.fail(f, err)
		return
	}
	if len(f.call.Parts) == 0 {
		f.state = settled
		return
	}
	f.call.Partition, f.call.TopicID, f.call.PartitionName = f.p.ID, f.p.Queue.Topic, f.p.Name
	f.call.Known, f.call.Epoch = m.Next, m.Epoch
	f.call.IDHi, f.call.IDLo = f.base.Hi, f.base.Lo
	f.call.Window, f.call.Verified = int32(window), hint.Verified
	f.call.AsOf = hint.AsOf
	f.setSuspects(hint)
	if kafka {
		f.call.Source = options.DedupSource
	}
	f.assumeBasis(&options)
	now := time.Now()
	for i, e := range f.kafka {
		f.call.Parts[i].Follows = e != nil && (e.fromZero && e.info.BaseSequence > 0 || w.failedBatches.follows(e.producerKey(), &e.info, now))
	}
	w.chooseStorage(f)
}

// encodeAndAsk encodes a flush, and asks the dedup cache about its ids. Without Kafka batches it asks first, so that
// probable duplicates are not encoded.
func (w *Writer) encodeAndAsk(f *flush, m catalog.Watermarks, options *queentype.QueueOptions, kafka bool) (dedup.Answer, error) {
	window, hint, suspected := options.DedupWindowSeconds, dedup.Answer{Verified: -1}, suspectNone
	f.search, f.claims = search{}, false
	ask := func() {
		if len(f.hashes) > 0 {
			hint, f.claims = w.askDedupCache(f, m, window), options.DedupQueueWide
		}
	}
	if window > 0 {
		foldRepeats(f.seg.entries)
	}
	if window > 0 && !kafka {
		f.listNatives()
		ask()
		if n := f.suspected(hint); n > 0 && n < len(f.natives) && !f.sendAll {
			suspected = hint.Suspected
		}
	}
	err := f.encode(window, options.MaxMessageBytes, w.cfg.DecompressedBytesMax, suspected)
	if err == nil && kafka {
		ask()
	}
	return hint, err
}

// suspectNone makes encode withhold no message.
func suspectNone(dedup.Hash) bool { return false }

// loadWatermarks reads the partition's end offset. It must be known before an id base is
// generated, because a retry searches from there for its earlier attempt.
func (w *Writer) loadWatermarks(ctx context.Context, f *flush) (catalog.Watermarks, error) {
	var ms []store.Mark
	err := w.retrierOf(f).WhileUnavailable(ctx, f.seg.deadline, func() (err error) {
		call, cancel := context.WithTimeout(ctx, w.cfg.Retrier.CallTimeout)
		defer cancel()
		ms, err = w.db.Marks(call, []int64{f.p.ID})
		return err
	})
	if err != nil {
		return catalog.Watermarks{}, dbcall.Wrap("read log end offset", err)
	}
	if !ms[0].Found { // deleted: the append will report it
		return catalog.Watermarks{Known: true, Epoch: w.db.Incarnation().Epoch}, nil
	}
	f.p.Observe(ms[0].Incarnation, ms[0].LogStart, ms[0].NextOffset, ms[0].Txn)
	return f.p.Watermarks(), nil
}

// requeue makes entries the partition's next segment.
func (w *Writer) requeue(p *catalog.Partition, rest []*entry, deadline time.Time) {
	s := &openSegment{entries: rest, deadline: deadline}
	for _, e := range rest {
		s.bytes += e.size()
		s.hasPush = s.hasPush || e.batch == nil
	}
	w.addOpen(1)
	state := stateOf(p)
	state.mu.Lock()
	defer state.mu.Unlock()
	state.pending = slices.Insert(state.pending, 0, s)
}
