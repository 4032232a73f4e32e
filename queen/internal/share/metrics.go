package share

import (
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"queenmq/queen/queentype"
	"queenmq/store"
)

type metrics struct {
	commits, acquired, redelivered, expired, refused prometheus.Counter
	acknowledged                                     [queentype.ShareRenew + 1]prometheus.Counter
	limitWaits                                       map[queentype.Limit]prometheus.Counter
}

func newMetrics(r prometheus.Registerer, readAhead *atomic.Int64) *metrics {
	counter := func(name, help string) prometheus.Counter {
		return promauto.With(r).NewCounter(prometheus.CounterOpts{Name: name, Help: help})
	}
	m := &metrics{
		commits:     counter("queen_share_commits_total", "Commits that served share fetches, share acknowledgements or unordered pops."),
		acquired:    counter("queen_share_acquired_records_total", "Records delivered to share groups and unordered groups."),
		redelivered: counter("queen_share_redelivered_records_total", "Acquired records that the group had received before."),
		expired:     counter("queen_share_expired_records_total", "Acquired records whose lock or lease expired."),
		refused:     counter("queen_share_refused_acknowledgements_total", "Acknowledgements of a partition refused because the share consumer lacked a lock."),
	}
	byType := promauto.With(r).NewCounterVec(prometheus.CounterOpts{
		Name: "queen_share_acknowledged_records_total", Help: "Records acknowledged by share consumers, by type.",
	}, []string{"type"})
	for t, name := range [...]string{queentype.ShareGap: "gap", queentype.ShareAccept: "accept", queentype.ShareRelease: "release", queentype.ShareReject: "reject", queentype.ShareRenew: "renew"} {
		m.acknowledged[t] = byType.WithLabelValues(name)
	}
	byLimit := promauto.With(r).NewCounterVec(prometheus.CounterOpts{
		Name: "queen_limit_waits_total", Help: "Times that a pop or share fetch found jobs that had to wait for a limit, by the name of the queue option.",
	}, []string{"limit"})
	m.limitWaits = map[queentype.Limit]prometheus.Counter{}
	for _, limit := range [...]queentype.Limit{queentype.LimitRate, queentype.LimitPartitionRate, queentype.LimitLeased, queentype.LimitPartitionLeased} {
		m.limitWaits[limit] = byLimit.WithLabelValues(string(limit))
	}
	promauto.With(r).NewGaugeFunc(prometheus.GaugeOpts{
		Name: "queen_share_read_ahead_bytes", Help: "Segments kept in memory for share groups and unordered groups.",
	}, func() float64 { return float64(readAhead.Load()) })
	return m
}

func (m *metrics) count(call *store.ShareCall, result *store.ShareResult) {
	m.expired.Add(float64(result.Expired))
	for i, ack := range call.Acks {
		if !result.Acked[i] {
			m.refused.Inc()
			continue
		}
		for _, r := range ack.Ranges {
			m.acknowledged[r[2]].Add(float64(r[1] - r[0] + 1))
		}
	}
	for _, grants := range result.Grants {
		for _, g := range grants {
			n := float64(g.Last - g.First + 1)
			m.acquired.Add(n)
			if g.Deliveries > 1 {
				m.redelivered.Add(n)
			}
		}
	}
}
