package forward

import "github.com/prometheus/client_golang/prometheus"

type metrics struct {
	forwarded                   prometheus.Counter
	unavailable, declined, lost prometheus.Counter
}

func newMetrics(registry prometheus.Registerer) metrics {
	forwarded := prometheus.NewCounter(prometheus.CounterOpts{
		Name: "queen_http_forwarded_total", Help: "HTTP requests that another broker served for this one.",
	})
	fallbacks := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "queen_http_forward_fallbacks_total",
		Help: "Times that a preferred broker did not serve an HTTP request: it was unavailable, it declined, or the connection was lost. The next broker may then serve it.",
	}, []string{"reason"})
	if registry != nil {
		registry.MustRegister(forwarded, fallbacks)
	}
	return metrics{forwarded, fallbacks.WithLabelValues("unavailable"), fallbacks.WithLabelValues("declined"), fallbacks.WithLabelValues("lost")}
}
