package maintenance

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"queenmq/queen/internal/cluster"
	"queenmq/queen/internal/objectstore"
	"queenmq/queen/internal/reader"
	"queenmq/queen/internal/record"
	"queenmq/queen/internal/segment"
	"queenmq/queen/internal/task"
	"queenmq/store"
	"queenmq/store/delay"
)

// CompactorConfig configures a Compactor.
type CompactorConfig struct {
	DB       *store.DB            // runs the SQL calls
	Brokers  *cluster.Registry    // tracks the live brokers
	LogCache *reader.Cache        // is invalidated when records are removed
	Objects  *objectstore.Service // nil without an object store

	CompactEvery   time.Duration         // is the pause between rounds
	CompactKeysMax int                   // is a soft limit on the keys tracked in one pass
	Registry       prometheus.Registerer // receives the metrics
}

// Compactor removes superseded records from compacted queues.
type Compactor struct {
	cfg      CompactorConfig
	db       *store.DB
	brokers  *cluster.Registry
	logCache *reader.Cache

	metrics     *compactorMetrics
	compactions atomic.Pointer[map[int64]compactedTo] // progress at the last round, by partition
	resume      atomic.Pointer[map[int64]int]         // see resumeAt
	unwritten   sync.Map                              // by partition ID, the time at which its last pass failed to write an object
}

// NewCompactor returns a Compactor. It starts no goroutines.
func NewCompactor(cfg CompactorConfig) *Compactor {
	return &Compactor{
		cfg:      cfg,
		db:       cfg.DB,
		brokers:  cfg.Brokers,
		logCache: cfg.LogCache,
		metrics:  newCompactorMetrics(cfg.Registry),
	}
}

// Limits of one compaction step. Appends to the partition wait while a write runs.
const (
	compactPartitionsMax = 500     // partitions checked per query
	compactQueueMax      = 10_000  // partitions of one queue checked per round
	compactReadMax       = 4 << 20 // bytes per read; may be exceeded by one segment
	compactRowsMax       = 1000    // segments read at once
	compactWriteMax      = 1 << 20 // bytes per write; may be exceeded by one segment
	compactEditsMax      = 250     // segments changed by one call
	compactPause         = 2 * time.Millisecond
)

// Task compacts in rounds. Live brokers divide the partitions between them.
// If two briefly overlap, the second detects the changed segments and skips the partition.
// Retries need that check anyway, so there is no lease per partition.
func (svc *Compactor) Task() task.Task {
	return task.Task{
		Name: "compaction", Every: svc.cfg.CompactEvery,
		Round: func(ctx context.Context) error { return svc.CompactOnce(ctx, svc.brokers.Maintains) },
	}
}

// CompactOnce runs one round over the partitions that take accepts. In each queue it checks a limited
// number, and the next round resumes there. It continues past a failed partition and returns the first error.
func (svc *Compactor) CompactOnce(ctx context.Context, take func(partition int64) bool) error {
	var failed error
	var queue int64
	number, checked := -1, 0 // in that queue
	seen, resume := make(map[int64]compactedTo), make(map[int64]int)
	for ctx.Err() == nil {
		rows, err := svc.db.CompactionDue(ctx, queue, number, compactPartitionsMax)
		if err != nil && queue == 0 {
			return task.BackOff(err)
		} else if err != nil {
			return cmp.Or(failed, err)
		}
		skipped := false
		for i := 0; i < len(rows) && !skipped; i++ {
			if rows[i].Queue != queue {
				checked = 0
			}
			queue, number = rows[i].Queue, rows[i].Number
			if from := svc.resumeAt(queue); number < from {
				number, skipped = from-1, true
			} else if checked == compactQueueMax {
				resume[queue], number, skipped = number, math.MaxInt32, true
			} else {
				checked++
				svc.invalidateIfCompacted(seen, &rows[i])
				failed = cmp.Or(failed, svc.compactIfDue(ctx, &rows[i], take))
			}
		}
		if len(rows) < compactPartitionsMax && !skipped {
			svc.compactions.Store(&seen)
			svc.resume.Store(&resume)
			break
		}
	}
	return failed
}

// resumeAt returns the partition number at which the last round stopped in a queue, or 0.
func (svc *Compactor) resumeAt(queue int64) int {
	if resume := svc.resume.Load(); resume != nil {
		return (*resume)[queue]
	}
	return 0
}

func (svc *Compactor) compactIfDue(ctx context.Context, r *store.CompactionRow, take func(partition int64) bool) error {
	if !take(r.Partition) || !worthCompacting(r) {
		return nil
	}
	err := svc.compactPartition(ctx, r)
	if errors.Is(err, errCompactedElsewhere) || errors.Is(err, store.ErrNotCompacted) {
		return nil // a later round retries
	}
	return err
}

// compactedTo is a partition's compaction progress.
type compactedTo struct{ cleanTo, cleanBytes int64 }

// invalidateIfCompacted invalidates the cache of a partition that any broker compacted since the
// last round. Otherwise readers would keep seeing removed records.
func (svc *Compactor) invalidateIfCompacted(seen map[int64]compactedTo, r *store.CompactionRow) {
	now := compactedTo{r.CleanTo, r.CleanBytes}
	seen[r.Partition] = now
	if last := svc.compactions.Load(); last == nil || (*last)[r.Partition] != now {
		svc.logCache.Compacted(r.Partition)
	}
}

// worthCompacting reports whether the dirty ratio or the maximum lag is exceeded, as in
// Kafka's log cleaner, or a tombstone has expired.
func worthCompacting(r *store.CompactionRow) bool {
	if r.Tombstones {
		return true
	}
	if r.Upto <= r.CleanTo || r.DirtyBytes == 0 {
		return false
	}
	return r.Overdue || float64(r.DirtyBytes) > r.DirtyRatioMin*float64(r.CleanBytes+r.DirtyBytes)
}

// errCompactedElsewhere means that another broker or retention changed the segments during
// the pass.
var errCompactedElsewhere = errors.New("segments changed during compaction")

// compactPartition compacts a partition's eligible range. If the keys do not fit in one
// map, it makes several passes, each from the log start.
func (svc *Compactor) compactPartition(ctx context.Context, r *store.CompactionRow) error {
	if err := svc.stillUnwritable(r.Partition); err != nil {
		return err
	}
	clean := store.Compacted{CleanTo: r.CleanTo, CleanTotal: r.CleanTotal}
	for {
		latest := newLatestKeys(svc.cfg.CompactKeysMax)
		upto, total, err := svc.buildKeyMap(ctx, r, clean.CleanTo, latest)
		if err != nil {
			return err
		}
		more := upto > clean.CleanTo
		if more {
			if err := svc.db.BeginCompaction(ctx, r.Partition, clean.CleanTo, upto); err != nil {
				return err
			}
			clean.CleanTo, clean.CleanTotal = upto, total
		}
		if err := svc.rewrite(ctx, r, newCompaction(latest, r.Now, r.TombstoneRetentionMs), &clean); err != nil {
			return err
		}
		if err := svc.db.CompactionDone(ctx, r.Partition, clean); err != nil {
			return err
		}
		svc.metrics.compactions.Inc()
		if !more || upto >= r.Upto || ctx.Err() != nil {
			return ctx.Err()
		}
	}
}

// buildKeyMap adds keys to latest, a segment at a time, until the map is full or the
// eligible range ends. It returns the offset reached and the cumulative log size there. It
// skips markers and aborted records, which supersede nothing.
func (svc *Compactor) buildKeyMap(ctx context.Context, r *store.CompactionRow, from int64, latest *latestKeys) (upto, total int64, err error) {
	upto = from
	err = svc.scan(ctx, r.Partition, from, r.Upto, func(row store.SegmentRow, filter segment.Filter) (bool, error) {
		if latest.full() {
			return false, nil
		}
		seg, err := segment.LoadRow(row)
		if err != nil {
			return false, err
		}
		for i := range seg.Batches {
			b := &seg.Batches[i]
			if filter.Hides(b) {
				continue
			}
			if err := record.Each(b.Data, segment.StoredRecordsMax, func(r record.Record) error {
				if r.Key != nil {
					latest.add(r.Key, b.Base+int64(r.OffsetDelta))
				}
				return nil
			}); err != nil {
				return false, fmt.Errorf("batch at offset %d: %w", b.Base, err)
			}
		}
		upto, total = row.End+1, row.TotalSize
		return true, nil
	})
	return upto, total, err
}

// rewrite compacts the log below clean.CleanTo in offset order, and records the remaining
// size and next tombstone expiry in clean.
func (svc *Compactor) rewrite(ctx context.Context, r *store.CompactionRow, c *compaction, clean *store.Compacted) error {
	var edits []store.CompactedSegment
	size, removed := 0, 0
	flush := func() error {
		if len(edits) == 0 {
			return nil
		}
		if err := keepInObjects(ctx, svc.cfg.Objects, edits); err != nil {
			svc.unwritten.Store(r.Partition, time.Now())
			return err
		}
		done, err := svc.db.CompactSegments(ctx, r.Partition, edits)
		if store.IsObjectClosed(err) {
			svc.cfg.Objects.Retire()
		}
		if err != nil {
			return err
		}
		if done < len(edits) {
			return errCompactedElsewhere
		}
		svc.metrics.compacted.Add(float64(removed))
		svc.logCache.Compacted(r.Partition)
		edits, size, removed = edits[:0], 0, 0
		delay.Sleep(ctx, compactPause)
		return nil
	}
	clean.CleanBytes, clean.TombstonesDue = 0, time.Time{}
	end, err := svc.logEnd(ctx, r.Partition)
	if err != nil {
		return err
	}
	err = svc.scan(ctx, r.Partition, r.LogStart, clean.CleanTo, func(row store.SegmentRow, filter segment.Filter) (bool, error) {
		out, err := c.segment(row, filter, row.End+1 == end)
		if err != nil {
			return false, err
		}
		clean.CleanBytes += int64(out.Size)
		// An expired tombstone survives only as the log's last record. Do not schedule a pass for
		// it.
		due := time.Unix(int64(out.tombstonesDue), 0)
		if due.After(r.Now) && (clean.TombstonesDue.IsZero() || due.Before(clean.TombstonesDue)) {
			clean.TombstonesDue = due
		}
		if !out.changed {
			return true, nil
		}
		edits = append(edits, out.CompactedSegment)
		size += len(out.Data)
		removed += out.removed
		if size >= compactWriteMax || len(edits) >= compactEditsMax {
			return true, flush()
		}
		return true, nil
	})
	if err != nil {
		return err
	}
	return flush()
}

// logEnd returns a partition's log end offset.
func (svc *Compactor) logEnd(ctx context.Context, partition int64) (int64, error) {
	ms, err := svc.db.Marks(ctx, []int64{partition})
	if err == nil && !ms[0].Found {
		err = store.ErrNotCompacted
	}
	if err != nil {
		return 0, err
	}
	return ms[0].NextOffset, nil
}

// scan calls f in order for the segments in [from, below) until f returns false.
func (svc *Compactor) scan(ctx context.Context, partition, from, below int64, f func(store.SegmentRow, segment.Filter) (bool, error)) error {
	for start := from; from < below; {
		if err := ctx.Err(); err != nil {
			return err
		}
		rows, aborted, err := svc.db.ScanWithAborted(ctx, partition, from, compactReadMax, compactRowsMax)
		if err != nil || len(rows) == 0 {
			return err
		}
		filter := segment.NewFilter(below, aborted)
		for _, row := range rows {
			if from > start && row.Base < from || row.Base < below && row.End >= below {
				return errCompactedElsewhere // merged across a boundary of this pass
			}
			if row.End >= below {
				return nil
			}
			if more, err := f(row, filter); err != nil || !more {
				return err
			}
			from = row.End + 1
		}
		delay.Sleep(ctx, compactPause)
	}
	return nil
}

type compactorMetrics struct {
	compactions prometheus.Counter
	compacted   prometheus.Counter
}

func newCompactorMetrics(r prometheus.Registerer) *compactorMetrics {
	return &compactorMetrics{
		compactions: promauto.With(r).NewCounter(prometheus.CounterOpts{
			Name: "queen_compactions_total", Help: "Completed compaction passes over a partition.",
		}),
		compacted: promauto.With(r).NewCounter(prometheus.CounterOpts{
			Name: "queen_compacted_messages_total", Help: "Messages removed by compaction.",
		}),
	}
}
