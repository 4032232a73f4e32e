package writer

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"strconv"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/record"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
)

// Append starts the appends in order and returns one Pending per item. It does not wait
// for the commit, but blocks while the memory budget is exhausted, until ctx ends. While the
// database is slow or away, the batches wait in order; see Config.WriteTimeout and AppendItem.Halt.
func (w *Writer) Append(ctx context.Context, items []queentype.AppendItem) []*queentype.Pending {
	return w.append(ctx, items, false)
}

// AppendInternal is Append for the broker's own writes to an internal topic.
func (w *Writer) AppendInternal(ctx context.Context, item queentype.AppendItem) *queentype.Pending {
	return w.append(ctx, []queentype.AppendItem{item}, true)[0]
}

func (w *Writer) append(ctx context.Context, items []queentype.AppendItem, internal bool) []*queentype.Pending {
	out := make([]*queentype.Pending, len(items))
	resolver := w.catalog.WriteResolver(len(items), func(i int) queentype.QueueRef { return items[i].Partition.Queue })
	var group entryGroup
	from := w.originOf(ctx)
	for i, it := range items {
		from.halt = it.Halt
		out[i] = w.appendOne(ctx, from, resolver, &group, it, internal)
		if group.bytes >= groupBytesMax {
			w.enqueueGroup(ctx, &group)
		}
	}
	w.enqueueGroup(ctx, &group)
	return out
}

// groupBytesMax is the size at which a request's batches start to be written while the rest is
// validated.
const groupBytesMax = 256 << 10

// entryGroup holds accepted batches of one request. They are enqueued together, so that they share
// a bundle and one addition to their transaction.
type entryGroup struct {
	partitions []*catalog.Partition // one per entry
	entries    []*entry
	bytes      int
	outbox     outboxChecks // of the whole request
}

// enqueueGroup enqueues the entries and empties the group.
func (w *Writer) enqueueGroup(ctx context.Context, g *entryGroup) {
	w.addFirstBatches(ctx, g)
	var idle []*catalog.Partition
	for i, e := range g.entries {
		if !e.done() {
			idle = w.add(idle, g.partitions[i], e)
		}
	}
	w.markReady(idle...)
	*g = entryGroup{outbox: g.outbox}
}

func (w *Writer) appendOne(ctx context.Context, from origin, resolver *catalog.Resolver, group *entryGroup, it queentype.AppendItem, internal bool) *queentype.Pending {
	header, parseErr := record.ParseHeader(it.Batch)
	from.sentOnce = it.Halt == nil && header.ProducerID < 0
	refuse := func(err error) *queentype.Pending {
		if parseErr == nil {
			w.failedBatches.failed(producerKey{ref: it.Partition.Queue, number: it.Partition.Number}, &header, err, time.Now())
		}
		from.failed(err)
		return queentype.CompletedPending(queentype.Appended{BaseOffset: -1, LogStart: -1}, err)
	}
	if it.Halt != nil && it.Halt.Load() {
		return refuse(errHalted)
	}
	var p *catalog.Partition
	err := w.retrier(from.sentOnce).WhileUnavailable(ctx, from.deadline, func() (err error) {
		p, err = resolver.Partition(ctx, it.Partition)
		if err == nil {
			err = cmp.Or(p.Queue.RequireNumbered(), w.catalog.RequireWritable(ctx, p.Queue))
		} else if dbcall.IsAway(err) && ctx.Err() == nil && time.Now().Before(from.deadline) {
			resolver.Reset()
		}
		return err
	})
	if err == nil && !internal && queentype.IsInternalTopic(p.Queue.Name()) { // only now is the name behind a topic id known
		err = queentype.ValidateTarget(p.Queue.Name())
	}
	if err != nil {
		return refuse(err)
	}
	txn, err := newEntryTxn(it)
	if err == nil {
		err = w.cfg.Storage.Admit(ctx, p.Queue.Name(), len(it.Batch), func() { w.enqueueGroup(ctx, group) })
	}
	if err != nil {
		return refuse(err)
	}
	o := p.Queue.Describe().Options
	now := time.Now()
	fit := catalog.FitKeys(p)
	info, ids, err := w.validateBatch(ctx, it.Batch, txn != nil, &o, now, &fit)
	if err == nil && !internal && !fit.Known() {
		err = w.admitKeys(ctx, &from, p, &it, fit)
	}
	if err == nil && o.Order == queentype.OrderKey {
		err = w.followOutbox(ctx, &from, group, p.Queue, it.Batch)
	}
	if err != nil {
		return refuse(err)
	}
	held := len(it.Batch)
	if !record.RecompressionOf(&o).Keeps(&info) {
		held = max(held, o.MaxMessageBytes) // recompression can grow a tiny batch to the limit
	}
	acquired := w.budget.tryAcquire(held)
	if !acquired {
		w.enqueueGroup(ctx, group) // the wait may be for its bytes
		if err := w.budget.acquire(ctx, held); err != nil {
			return refuse(err)
		}
	}
	batch, err := w.recompress(ctx, it.Batch, &info, &o)
	if err != nil {
		w.budget.release(held)
		return refuse(err)
	}
	w.budget.resize(held, len(batch))
	if o.LogAppendTime {
		batch = bytes.Clone(batch) // the caller's buffer must not change
		record.StampBatch(batch, &info, now)
	}
	pending := queentype.NewPending()
	if txn != nil {
		pending.Explain = func(ctx context.Context, err error) error {
			if txn.deadlockAtCommit {
				return err
			}
			return w.shareDeadlock(ctx, txn.id, err)
		}
	}
	group.partitions, group.bytes = append(group.partitions, p), group.bytes+len(batch)
	group.entries = append(group.entries, &entry{
		batch: batch, held: len(batch), info: info, source: o.DedupSource, ids: ids, pending: pending,
		ref: it.Partition.Queue, number: it.Partition.Number, txn: txn, origin: from, fromZero: it.StartsAtZero,
	})
	return pending
}

// validateBatch checks a batch against the queue's options and reads its record ids, if
// the queue has a dedup source. It adds the keys to fit.
func (w *Writer) validateBatch(
	ctx context.Context, batch []byte, transactional bool, o *queentype.QueueOptions, now time.Time, fit *catalog.KeyFit,
) (info record.BatchInfo, ids *segment.RecordIDs, err error) {
	if record.IsCompressed(batch) {
		if err := w.decompression.acquire(ctx); err != nil {
			return info, nil, err
		}
		defer w.decompression.release()
	}
	limits := w.batchLimits(o)
	limits.Transactional = transactional
	info, err = record.CheckBatchKeys(batch, limits, fit.Add)
	if err != nil {
		return info, nil, err
	}
	err = record.RulesOf(o, now).Check(batch, info, w.cfg.DecompressedBytesMax)
	if err != nil {
		return info, nil, err
	}
	if o.DedupSource != queentype.DedupSourceNone {
		ids, err = segment.ReadRecordIDs(batch, info, o.DedupSource, w.cfg.DecompressedBytesMax)
	}
	return info, ids, err
}

// recompress converts a batch to the queue's codec, if the queue sets one. The size limit
// also applies to the result.
func (w *Writer) recompress(ctx context.Context, sent []byte, info *record.BatchInfo, o *queentype.QueueOptions) ([]byte, error) {
	to := record.RecompressionOf(o)
	if to.Keeps(info) {
		return sent, nil
	}
	if err := w.decompression.acquire(ctx); err != nil {
		return nil, err
	}
	defer w.decompression.release()
	batch, now, err := to.Apply(sent, *info, w.cfg.DecompressedBytesMax)
	if err != nil {
		return nil, err
	}
	if err := record.Admit(record.AdmissionOf(o), record.MessageFacts{Bytes: len(batch)}); err != nil {
		return nil, fmt.Errorf("in codec %s, the %w", o.Compression, err)
	}
	info.Codec = now.Codec
	return batch, nil
}

func (w *Writer) batchLimits(o *queentype.QueueOptions) record.BatchLimits {
	l := record.BatchLimits{BatchBytesMax: o.MaxMessageBytes, DecompressedBytesMax: w.cfg.DecompressedBytesMax}
	if text, ok := o.TopicConfig("max.decompressed.message.bytes"); ok {
		if n, err := strconv.Atoi(text); err == nil {
			l.DecompressedBytesMax = min(l.DecompressedBytesMax, n)
		}
	}
	return l
}

// NewProducer allocates a unique id for an idempotent producer.
func (w *Writer) NewProducer(ctx context.Context) (queentype.ProducerID, error) {
	id, err := w.db.NewProducerID(ctx)
	if err != nil {
		return queentype.ProducerID{}, dbcall.Wrap("new producer id", err)
	}
	return queentype.ProducerID{ID: id}, nil
}

// decompressionSlots limits how many batches are decompressed concurrently. Even a tiny
// batch may need DecompressedBytesMax of memory.
type decompressionSlots chan struct{}

// acquire waits for a slot until ctx ends.
func (u decompressionSlots) acquire(ctx context.Context) error {
	select {
	case u <- struct{}{}:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("%w: all %d decompression slots are busy; retry later", queentype.ErrOverloaded, cap(u))
	}
}

func (u decompressionSlots) release() { <-u }
