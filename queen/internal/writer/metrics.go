package writer

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"queenmq/dedup"
	"queenmq/queen/queentype"
)

// metrics holds the writer's counters and histograms.
type metrics struct {
	stored        prometheus.Counter
	unchecked     prometheus.Counter
	withoutID     prometheus.Counter
	withoutKey    prometheus.Counter
	held          prometheus.Counter
	deadlocks     prometheus.Counter
	storedBytes   *prometheus.CounterVec
	verdicts      map[DedupLayer][2]prometheus.Counter // new, duplicate
	probeOffsets  [dedup.Off + 1]prometheus.Observer
	probeSeconds  [dedup.Off + 1]prometheus.Observer
	flushFailures prometheus.Counter
	flushSeconds  prometheus.Histogram
	flushSegments prometheus.Histogram
}

// DedupLayer is the stage that found a duplicate, as a metric label.
type DedupLayer string

// The stages of deduplication, in order.
const (
	LayerRequest DedupLayer = "request"
	layerFlush   DedupLayer = "flush"
	LayerStore   DedupLayer = "ledger"
)

// duplicates counts the duplicates that a layer found. Call it before settling them, so that a
// client that has its response also finds it in the metrics.
func (m *metrics) duplicates(by DedupLayer, n int) { m.verdicts[by][1].Add(float64(n)) }

// CountDuplicates records duplicates that a caller of Stage or its SQL call found.
func (w *Writer) CountDuplicates(by DedupLayer, n int) { w.metrics.duplicates(by, n) }

// CountHeld records ids that had to wait for a Kafka transaction.
func (w *Writer) CountHeld(n int) { w.metrics.held.Add(float64(n)) }

// FlushSeconds returns the histogram with one sample per successful append call.
func (w *Writer) FlushSeconds() prometheus.Collector { return w.metrics.flushSeconds }

// initDedup creates the deduplication metrics.
func (m *metrics) initDedup() []prometheus.Collector {
	verdicts := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "queen_dedup_verdicts_total", Help: "Message ids checked for duplicates, by result and by layer: request, flush or ledger (PostgreSQL).",
	}, []string{"layer", "verdict"})
	m.verdicts = map[DedupLayer][2]prometheus.Counter{
		LayerStore: {verdicts.WithLabelValues(string(LayerStore), "new"), verdicts.WithLabelValues(string(LayerStore), "duplicate")},
	}
	for _, l := range []DedupLayer{LayerRequest, layerFlush} {
		m.verdicts[l] = [2]prometheus.Counter{1: verdicts.WithLabelValues(string(l), "duplicate")}
	}
	offsets := prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name: "queen_dedup_probe_offsets", Help: "Offsets PostgreSQL had to search for the ids of one segment, by dedup cache mode.",
		Buckets: append([]float64{0}, prometheus.ExponentialBuckets(16, 8, 8)...),
	}, []string{"mode"})
	seconds := prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name: "queen_dedup_probe_seconds", Help: "Duration of append calls that searched for ids, by the worst dedup cache mode among their segments.",
		Buckets: prometheus.ExponentialBuckets(0.0005, 2, 14),
	}, []string{"mode"})
	for mode := range dedup.Off + 1 {
		m.probeOffsets[mode], m.probeSeconds[mode] = offsets.WithLabelValues(mode.String()), seconds.WithLabelValues(mode.String())
	}
	m.unchecked = prometheus.NewCounter(prometheus.CounterOpts{
		Name: "queen_dedup_unchecked_total", Help: "Pushed messages whose id was not checked, because their queue has no dedup window.",
	})
	unprotected := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "queen_dedup_unprotected_total",
		Help: "Records stored in queues with a dedup source that a resend can store again, by reason: no_id, or no_key while ids are unique only per partition.",
	}, []string{"reason"})
	m.withoutID, m.withoutKey = unprotected.WithLabelValues("no_id"), unprotected.WithLabelValues("no_key")
	m.held = prometheus.NewCounter(prometheus.CounterOpts{
		Name: "queen_dedup_held_total", Help: "Attempts to write an id that had to wait for an open Kafka transaction.",
	})
	m.deadlocks = prometheus.NewCounter(prometheus.CounterOpts{
		Name: "queen_dedup_deadlocks_total", Help: "Batches refused because their Kafka transaction and an older one waited for each other's ids.",
	})
	return []prometheus.Collector{m.unchecked, unprotected, m.held, m.deadlocks, verdicts, offsets, seconds}
}

// probed records the size and duration of a call's duplicate search.
func (m *metrics) probed(bundle []*flush, took time.Duration) {
	worst, some := dedup.Vouched, false
	for _, f := range bundle {
		if f.search.kind != searchNone {
			m.probeOffsets[f.search.mode].Observe(float64(f.search.offsets))
			worst, some = max(worst, f.search.mode), true
		}
	}
	if some {
		m.probeSeconds[worst].Observe(took.Seconds())
	}
}

func newMetrics(r prometheus.Registerer) *metrics {
	m := &metrics{
		stored: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "queen_stored_messages_total", Help: "Messages stored by this broker.",
		}),
		storedBytes: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "queen_stored_bytes_total", Help: "Bytes of record batches stored by this broker, by form: as served to clients or as stored in rows.",
		}, []string{"form"}),
		flushFailures: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "queen_flush_failures_total", Help: "Append calls that failed and were retried or abandoned.",
		}),
		flushSeconds: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "queen_flush_seconds", Help: "Duration of one append call.", Buckets: prometheus.ExponentialBuckets(0.0005, 2, 14),
		}),
		flushSegments: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "queen_flush_segments", Help: "Partitions in one append call.", Buckets: []float64{1, 2, 4, 8, 16},
		}),
	}
	verdicts := m.initDedup()
	if r != nil {
		r.MustRegister(verdicts...)
		r.MustRegister(m.stored, m.storedBytes, m.flushFailures, m.flushSeconds, m.flushSegments)
	}
	return m
}

// WriteTotals returns this broker's counters. It does not query the database.
func (w *Writer) WriteTotals() queentype.WriteTotals {
	t := queentype.WriteTotals{Stored: counterValue(w.metrics.stored)}
	for _, verdicts := range w.metrics.verdicts {
		t.Duplicates += counterValue(verdicts[1])
	}
	return t
}

func counterValue(c prometheus.Counter) int64 {
	var m dto.Metric
	_ = c.Write(&m) // cannot fail for a counter
	return int64(m.GetCounter().GetValue())
}
