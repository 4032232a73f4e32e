// This file exposes internals to the tests in queen/internal/blackbox. Only tests may use it.

package writer

import (
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/record"
	"queenmq/queen/queentype"
	"queenmq/store"
)

type (
	Flush = flush
	Entry = entry
)

const (
	LingerInFlight = lingerInFlight
	CooldownMax    = cooldownMax
)

var IsRetriable = isRetriable

// NewFlush returns a flush with one push to the queue "q" per group of messages.
func NewFlush(p *catalog.Partition, out []queentype.Pushed, pushes ...[]*queentype.Message) *Flush {
	f := &flush{p: p, seg: &openSegment{deadline: time.Now().Add(time.Minute)}}
	call := &pushCall{done: make(chan struct{})}
	call.open.Store(int64(len(out)))
	for _, msgs := range pushes {
		e := &entry{ref: queentype.QueueRef{Name: "q"}, distinct: len(msgs) == 1}
		for _, m := range msgs {
			it := newPushItem(m, record.NativeSize(m), &out[0], call)
			e.items, out = append(e.items, &it), out[1:]
		}
		f.seg.entries = append(f.seg.entries, e)
	}
	return f
}

func PendingEntries(p *catalog.Partition) (entries []*Entry) {
	state := stateOf(p)
	state.mu.Lock()
	defer state.mu.Unlock()
	for _, s := range state.pending {
		entries = append(entries, s.entries...)
	}
	return entries
}

func (w *Writer) InFlight() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.inFlight
}

func (w *Writer) Redirect(queue string, batch []byte) *queentype.Pending {
	pending := queentype.NewPending()
	w.redirect(&entry{batch: batch, pending: pending, ref: queentype.QueueRef{Name: queue}})
	return pending
}

func (f *flush) Call() *store.Segment { return &f.call }
func (f *flush) MarkUnknown()         { f.unknown = true }

func (w *Writer) Prepare(ctx context.Context, f *Flush) bool {
	w.prepare(ctx, f)
	return f.state != settled
}

func (w *Writer) Send(ctx context.Context, f []*Flush) ([]*Flush, error) { return w.send(ctx, f) }
func (w *Writer) AddOpen(n int64)                                        { w.addOpen(n) }
func (w *Writer) BudgetUsed() int                                        { return int(w.budget.bytes.Held()) }

func (w *Writer) StoredBytes() prometheus.Collector { return w.metrics.storedBytes }

func (w *Writer) AcquireSlot(ctx context.Context) error { return w.decompression.acquire(ctx) }

func (w *Writer) ReleaseSlot() { w.decompression.release() }

// FlushFailures counts the attempts that failed or were not sent.
func (w *Writer) FlushFailures() prometheus.Collector { return w.metrics.flushFailures }

// ExpectBatches makes the partition's next flush wait for n batches, as after a run of timely refills.
func ExpectBatches(p *catalog.Partition, n int, wait time.Duration) {
	state := stateOf(p)
	state.mu.Lock()
	defer state.mu.Unlock()
	state.gather = gatherRule{expected: n, score: gatherScoreMax, deadline: time.Now().Add(wait)}
}

// ExpectedBatches returns how many batches the partition expects after its last commit.
func ExpectedBatches(p *catalog.Partition) int {
	state := stateOf(p)
	state.mu.Lock()
	defer state.mu.Unlock()
	return state.gather.expected
}

// Compressing reports whether compressAhead is at work.
func (w *Writer) Compressing() bool { return len(w.compressors) > 0 }
