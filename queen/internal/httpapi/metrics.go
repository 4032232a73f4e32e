package httpapi

import (
	"net/http"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// metrics are the server's Prometheus metrics. Labels come from the routes table and from
// status codes, never from a request.
type metrics struct {
	requests *prometheus.CounterVec
	seconds  *prometheus.HistogramVec
	inFlight prometheus.Gauge
	conns    prometheus.Gauge
	items    *prometheus.CounterVec
	panics   prometheus.Counter
	exposed  http.Handler
}

func newMetrics(reg *prometheus.Registry) *metrics {
	m := &metrics{
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "queen_http_requests_total", Help: "Completed HTTP requests, by route and status code.",
		}, []string{"route", "code"}),
		seconds: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "queen_http_request_seconds", Help: "HTTP request duration in seconds, including long-poll time.",
			Buckets: []float64{.001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 10, 30, 60},
		}, []string{"route"}),
		inFlight: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "queen_http_requests_in_flight", Help: "HTTP requests in progress, including long polls.",
		}),
		conns: prometheus.NewGauge(prometheus.GaugeOpts{Name: "queen_http_connections", Help: "Open HTTP connections."}),
		items: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "queen_http_push_items_total", Help: "Items pushed over HTTP, by result status.",
		}, []string{"status"}),
		panics: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "queen_http_panics_total", Help: "Panics recovered in HTTP handlers. Any increase indicates a bug.",
		}),
		exposed: promhttp.HandlerFor(reg, promhttp.HandlerOpts{}),
	}
	reg.MustRegister(m.requests, m.seconds, m.inFlight, m.conns, m.items, m.panics)
	return m
}

// connState tracks the number of open connections.
func (m *metrics) connState(state http.ConnState) {
	switch state {
	case http.StateNew:
		m.conns.Inc()
	case http.StateClosed, http.StateHijacked:
		m.conns.Dec()
	}
}

func (m *metrics) observe(route string, status int, took time.Duration) {
	m.requests.WithLabelValues(route, strconv.Itoa(status)).Inc()
	m.seconds.WithLabelValues(route).Observe(took.Seconds())
}
