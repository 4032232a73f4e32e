package timer

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

type metrics struct {
	timersFired   prometheus.Counter
	timersDropped prometheus.Counter
}

func newMetrics(r prometheus.Registerer) *metrics {
	return &metrics{
		timersFired: promauto.With(r).NewCounter(prometheus.CounterOpts{
			Name: "queen_timers_fired_total", Help: "Timers, and occurrences of repeating timers, that became messages at this broker.",
		}),
		timersDropped: promauto.With(r).NewCounter(prometheus.CounterOpts{
			Name: "queen_timers_dropped_total", Help: "Timers that came due at this broker and stored nothing, because their id was a duplicate.",
		}),
	}
}
