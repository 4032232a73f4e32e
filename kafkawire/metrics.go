package kafkawire

import (
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/queen/queentype"
)

// metrics holds the server's request and connection metrics.
type metrics struct {
	// byAPI creates the series of an API at its first request. Later requests need no
	// label lookup.
	byAPI             map[int16]func() apiMetrics
	errors            *prometheus.CounterVec
	errorFields       errorFieldCache
	accepted, refused prometheus.Counter
	invalid           prometheus.Counter
}

type apiMetrics struct {
	requests prometheus.Counter
	seconds  prometheus.Observer
}

// errorConnectionClosed labels a request that failed without a response, such as a
// Produce with acks=0.
const errorConnectionClosed = "CONNECTION_CLOSED"

func newMetrics(s *Server) *metrics {
	with := promauto.With(s.cfg.Registry)
	counter := func(name, help string) prometheus.Counter {
		return with.NewCounter(prometheus.CounterOpts{Name: name, Help: help})
	}
	m := &metrics{
		byAPI: make(map[int16]func() apiMetrics),
		errors: with.NewCounterVec(prometheus.CounterOpts{
			Name: "queen_kafka_errors_total", Help: "Kafka responses that contain an error, once for each distinct error code.",
		}, []string{"api", "error"}),
		accepted: counter("queen_kafka_connections_accepted_total", "Kafka connections accepted."),
		refused:  counter("queen_kafka_connections_refused_total", "Kafka connections refused at a connection limit or during shutdown."),
		invalid:  counter("queen_kafka_invalid_requests_total", "Kafka connections closed because of a malformed, oversized or unsupported request."),
	}
	requests := with.NewCounterVec(prometheus.CounterOpts{Name: "queen_kafka_requests_total", Help: "Completed Kafka requests."}, []string{"api"})
	seconds := with.NewHistogramVec(prometheus.HistogramOpts{
		Name: "queen_kafka_request_seconds", Help: "Time from reading a Kafka request until its response is ready, including long polls and rebalances.",
		Buckets: []float64{.001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 10, 30},
	}, []string{"api"})
	for key, a := range s.apis {
		m.byAPI[key] = sync.OnceValue(func() apiMetrics {
			return apiMetrics{requests.WithLabelValues(a.name), seconds.WithLabelValues(a.name)}
		})
	}
	// The series that alerts use start at 0, because a rate misses the first value of a new series.
	m.byAPI[kmsg.Produce.Int16()]()
	for _, err := range []error{queentype.ErrUnavailable, queentype.ErrTimedOut, queentype.ErrStorageFull} {
		m.errors.WithLabelValues(kmsg.Produce.Name(), errorLabel(produceCode(err)))
	}
	with.NewGaugeFunc(prometheus.GaugeOpts{Name: "queen_kafka_connections", Help: "Open Kafka connections."}, func() float64 {
		s.mu.Lock()
		defer s.mu.Unlock()
		return float64(len(s.conns))
	})
	if s.cfg.Registry != nil {
		s.cfg.Registry.MustRegister(memberCollector{s, prometheus.NewDesc("kafka_consumergroup_members",
			"Members of a Kafka group that this broker coordinates.", []string{"consumergroup"}, nil)})
	}
	return m
}

// observe records a finished request. It does not allocate for a successful one.
func (m *metrics) observe(r *request, resp kmsg.Response, closesConnection bool) {
	a := m.byAPI[r.api.key]()
	a.requests.Inc()
	a.seconds.Observe(time.Since(r.received).Seconds())
	if closesConnection {
		m.errors.WithLabelValues(r.api.name, errorConnectionClosed).Inc()
	}
	for _, code := range m.errorFields.codesIn(resp) {
		m.errors.WithLabelValues(r.api.name, errorLabel(code)).Inc()
	}
}

// errorLabel returns Kafka's name for a non-zero error code.
func errorLabel(code int16) string {
	if code == kerr.NotLeaderForPartition.Code {
		return "NOT_LEADER_OR_FOLLOWER" // kerr has the former name
	}
	if e := kerr.TypedErrorForCode(code); e.Code == code {
		return e.Message
	}
	return strconv.Itoa(int(code))
}

// Limits on the groups in kafka_consumergroup_members, whose names clients choose.
const (
	memberSeriesMax     = 2000
	memberLabelBytesMax = 249
)

// memberCollector exports the sizes of the groups in memory.
type memberCollector struct {
	srv  *Server
	desc *prometheus.Desc
}

// Describe implements prometheus.Collector.
func (c memberCollector) Describe(ch chan<- *prometheus.Desc) { ch <- c.desc }

// Collect implements prometheus.Collector.
func (c memberCollector) Collect(ch chan<- prometheus.Metric) {
	counts := c.srv.groups.MemberCounts()
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(counts)), func(name string) bool {
		return len(name) > memberLabelBytesMax || !c.srv.engine.Coordinator(name).Mine
	})
	for _, name := range names[:min(len(names), memberSeriesMax)] {
		if m, err := prometheus.NewConstMetric(c.desc, prometheus.GaugeValue, float64(counts[name]), name); err == nil {
			ch <- m
		}
	}
}
