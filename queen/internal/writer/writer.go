package writer

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"queenmq/dedup"
	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/groupcommit"
	"queenmq/queen/internal/health"
	"queenmq/queen/internal/objectstore"
	"queenmq/queen/internal/reader"
	"queenmq/queen/internal/segment"
	"queenmq/queen/internal/storagelimit"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// Config holds the dependencies and limits of a Writer. Registry, Objects and Storage are optional.
type Config struct {
	Context    context.Context          // ends when the engine stops
	DB         *store.DB                // holds the log
	Log        *slog.Logger             // receives write failures
	Health     *health.Watch            // fences the writes
	Retrier    *dbcall.Retrier          // has the timeouts and the backoff
	Catalog    *catalog.Catalog         // resolves queues and partitions
	LogCache   *reader.Cache            // receives each committed segment
	Waiters    *reader.Waiters          // woken after each commit
	DedupCache *dedup.Cache             // narrows the duplicate search in SQL
	OnWrite    func(*catalog.Partition) // called after a partition grew or was found deleted

	Objects *objectstore.Service          // receives the batches of direct topics
	Tailed  func(*catalog.Partition) bool // reports whether a partition has a caught-up reader
	Keys    *catalog.KeyPlacer            // keeps each key in one partition
	Storage *storagelimit.Guard           // admits new data

	BundleBytesMax       int                   // bytes in one SQL call
	BundlePartitionsMax  int                   // partitions in one SQL call
	DecompressedBytesMax int                   // decompressed size of one record batch
	Flushers             int                   // concurrent bundles
	PendingBytesMax      int                   // bytes accepted but not yet committed
	ProbeAloneOffsets    int64                 // a flush that searches more offsets for duplicates is isolated
	Registry             prometheus.Registerer // receives the metrics
	SegmentBytesMax      int                   // size at which a new segment starts
	UnpackMax            int                   // batches decompressed concurrently
}

// Writer batches appends and pushes into calls of store.Append. It is safe for concurrent
// use.
type Writer struct {
	keyRefusalLogged atomic.Int64 // the second of the last log line of admitKeys

	cfg        Config
	ctx        context.Context
	db         *store.DB
	log        *slog.Logger
	catalog    *catalog.Catalog
	logCache   *reader.Cache
	waiters    *reader.Waiters
	dedupCache *dedup.Cache
	onWrite    func(*catalog.Partition)

	budget        writeBudget
	metrics       *metrics
	runs          *runBuilder
	decompression decompressionSlots
	compressors   chan struct{} // semaphore for compressAhead
	failedBatches failedBatches
	uploads       uploadQueue
	additions     *groupcommit.Queue[*txnAddition]

	wake chan struct{} // buffered, one token per flusher

	closing  atomic.Bool
	stopped  atomic.Bool    // the flushers have ended
	bundles  atomic.Int64   // shared SQL calls made so far
	isolated chan struct{}  // semaphore for isolated flushes
	wg       sync.WaitGroup // flushers and isolated flushes
	open     atomic.Int64   // segments not yet completed
	idle     chan struct{}  // closed when closing and nothing is open
	idled    sync.Once

	barrierMu sync.Mutex // held while one caller queues its barriers; locked before any writeState.mu

	mu       sync.Mutex           // locked before any writeState.mu
	ready    []*catalog.Partition // guarded by mu: partitions with a pending segment, oldest first
	inFlight int                  // guarded by mu: flushers with a bundle
}

// New returns a Writer. Nothing is flushed until Run is called.
func New(cfg Config) *Writer {
	w := &Writer{
		cfg:           cfg,
		ctx:           cfg.Context,
		db:            cfg.DB,
		log:           cfg.Log,
		catalog:       cfg.Catalog,
		logCache:      cfg.LogCache,
		waiters:       cfg.Waiters,
		dedupCache:    cfg.DedupCache,
		onWrite:       cfg.OnWrite,
		budget:        newBudget(cfg.PendingBytesMax),
		metrics:       newMetrics(cfg.Registry),
		runs:          newRunBuilder(cfg.DB, dbcall.ErrorLogger(cfg.Log, "sort ids")),
		decompression: make(decompressionSlots, cfg.UnpackMax),
		compressors:   make(chan struct{}, max(1, cfg.Flushers/2)),
		wake:          make(chan struct{}, cfg.Flushers),
		uploads:       uploadQueue{wake: make(chan struct{}, 1)},
		idle:          make(chan struct{}),
		isolated:      make(chan struct{}, max(1, cfg.Flushers/2)),
	}
	w.additions = groupcommit.New(w.addShared)
	return w
}

// enqueue adds an entry to the partition's open segment, or starts a new segment. An idle
// partition is passed to markReady immediately.
func (w *Writer) enqueue(p *catalog.Partition, e *entry) { w.markReady(w.add(nil, p, e)...) }

// add is enqueue for one of several entries. It appends an idle partition to idle, and the caller
// must then pass that list to markReady without waiting for anything.
func (w *Writer) add(idle []*catalog.Partition, p *catalog.Partition, e *entry) []*catalog.Partition {
	size := e.size()
	w.addOpen(1) // before the check, so that Close waits for every entry that passes it
	defer w.addOpen(-1)
	if w.closing.Load() {
		w.failEntry(e, queentype.ErrClosing)
		return idle
	}
	state := stateOf(p)
	state.mu.Lock()
	var last *openSegment
	if n := len(state.pending); n > 0 {
		last = state.pending[n-1]
	}
	if last == nil || last.barrier != nil || last.upload != nil || last.bytes+size > w.cfg.SegmentBytesMax {
		last = &openSegment{}
		state.pending = append(state.pending, last)
		w.addOpen(1)
	}
	last.entries = append(last.entries, e)
	last.bytes += size
	if e.deadline.After(last.deadline) {
		last.deadline = e.deadline
	}
	last.hasPush = last.hasPush || e.batch == nil
	w.uploadAhead(p, state)
	state.gather.arrived(time.Now())
	idle = state.endGathering(idle, p)
	if state.busy && segment.MayCompress(e.batch) {
		last.compressible = append(last.compressible, e)
		last.compressibleBytes += size
		w.compressAhead(p, state)
	}
	if !state.busy {
		state.setBusy(p, true)
		idle = append(idle, p)
	}
	state.mu.Unlock()
	return idle
}

// addOpen adjusts the number of open segments, which Close waits to reach zero.
func (w *Writer) addOpen(n int64) {
	open := w.open.Add(n)
	if open == 0 && w.closing.Load() {
		w.idled.Do(func() { close(w.idle) })
	}
}

// markReady puts partitions on the ready list together, so that they share a bundle, and wakes a
// flusher. A partition whose next segment gathers batches or is being uploaded follows afterwards.
func (w *Writer) markReady(parts ...*catalog.Partition) {
	defer w.failIfStopped()
	parts = slices.DeleteFunc(parts, w.holdToGather)
	parts = slices.DeleteFunc(parts, w.holdForUpload)
	if len(parts) == 0 {
		return
	}
	w.mu.Lock()
	w.ready = append(w.ready, parts...)
	w.mu.Unlock()
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

// Run runs the flushers and the run builder until ctx ends.
func (w *Writer) Run(ctx context.Context) {
	for range w.cfg.Flushers {
		w.wg.Go(func() { w.runFlusher(ctx) })
	}
	if w.cfg.Objects != nil {
		w.wg.Go(func() { w.runUploads(ctx) })
	}
	w.runs.run(ctx)
	w.wg.Wait()
	w.stopped.Store(true)
	w.failIfStopped()
}

// failIfStopped fails the segments that no flusher will take any more. A partition can become ready
// after the flushers have ended, when its isolated flush, upload, cooldown or barrier ends.
func (w *Writer) failIfStopped() {
	if !w.stopped.Load() {
		return
	}
	uploads, _ := w.uploads.take(nil, 0)
	for _, u := range uploads {
		w.endUpload(u)
	}
	flushes, _ := w.take(true)
	for _, f := range flushes {
		w.fail(f, w.clientError(f, fmt.Errorf("%w: the broker stopped before the write was sent", store.ErrUnavailable)))
	}
	if len(uploads)+len(flushes) > 0 {
		w.finish(flushes...) // continues with the remaining segments
	}
}

// finish releases the buffers and the partitions of completed flushes.
func (w *Writer) finish(flushes ...*flush) {
	var ready []*catalog.Partition
	for _, f := range flushes {
		f.encoder.Release()
		if f.cooldown > 0 {
			time.AfterFunc(f.cooldown, func() { w.markReady(releasePartition(nil, f.p)...) })
		} else {
			ready = releasePartition(ready, f.p)
		}
	}
	w.markReady(ready...)
	w.addOpen(-int64(len(flushes)))
}

// releasePartition ends a partition's flush or barrier. If another waits, it appends the partition to ready.
func releasePartition(ready []*catalog.Partition, p *catalog.Partition) []*catalog.Partition {
	state := stateOf(p)
	state.mu.Lock()
	defer state.mu.Unlock()
	state.setBusy(p, len(state.pending) > 0)
	if state.busy {
		return append(ready, p)
	}
	return ready
}

// Close rejects new writes and waits until all accepted writes have a result or ctx ends.
func (w *Writer) Close(ctx context.Context) error {
	w.addOpen(1)
	w.closing.Store(true)
	w.addOpen(-1)
	select {
	case <-w.idle:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("flush accepted writes: %w", context.Cause(ctx))
	}
}
