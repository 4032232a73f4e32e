// Package monitor exports the state of topics, groups and PostgreSQL as Prometheus metrics.
//
// Build a [Monitor] with [New], which registers it as a collector, and start [Monitor.Run]
// in a goroutine. [Monitor.Usage] and [Monitor.DatabaseHealth] give other callers the same data.
//
// Values are read from PostgreSQL on demand and cached. So they cover all brokers, and
// writes and reads pay nothing for them.
package monitor

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"queenmq/queen/internal/cluster"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/groups"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// scrapeWait limits how long a scrape waits for a first result. It is half of Prometheus's
// default scrape timeout.
const scrapeWait = 5 * time.Second

// Config configures a Monitor.
type Config struct {
	Context  context.Context // ends when the engine closes
	DB       *store.DB
	Log      *slog.Logger
	Brokers  *cluster.Registry
	Lag      *groups.LagCounter
	Registry prometheus.Registerer // may be nil

	CallTimeout time.Duration // limits one SQL call
	SeriesMax   int           // limits the series with a topic label; negative disables the topic metrics
}

// Monitor samples the cluster's state.
type Monitor struct {
	cfg    Config
	health *sampler[store.Health]
	topics *sampler[topicSample]
	outbox *sampler[store.OutboxBacklog]
	timers *sampler[store.TimerTotals]
}

// New returns a Monitor. It starts no goroutines.
func New(cfg Config) *Monitor {
	svc := &Monitor{cfg: cfg}
	svc.health = sampleCall(cfg, "read database health", cfg.DB.Health)
	svc.topics = newSampler(svc.readTopics)
	svc.outbox = sampleCall(cfg, "count outbox", cfg.DB.OutboxBacklog)
	svc.timers = sampleCall(cfg, "count timers", cfg.DB.TimerTotals)
	if cfg.Registry != nil {
		cfg.Registry.MustRegister(svc)
	}
	return svc
}

// sampleCall returns a sampler of one SQL call.
func sampleCall[T any](cfg Config, verb string, call func(context.Context) (T, error)) *sampler[T] {
	return newSampler(func(ctx context.Context) (T, error) {
		ctx, cancel := context.WithTimeout(ctx, cfg.CallTimeout)
		defer cancel()
		value, err := call(ctx)
		return value, dbcall.Wrap(verb, err)
	})
}

// Run executes requested refreshes until ctx ends.
func (svc *Monitor) Run(ctx context.Context) {
	var wg sync.WaitGroup
	wg.Go(func() { svc.health.run(ctx, dbcall.ErrorLogger(svc.cfg.Log, "read database health")) })
	wg.Go(func() { svc.outbox.run(ctx, dbcall.ErrorLogger(svc.cfg.Log, "count outbox")) })
	wg.Go(func() { svc.timers.run(ctx, dbcall.ErrorLogger(svc.cfg.Log, "count timers")) })
	svc.topics.run(ctx, dbcall.ErrorLogger(svc.cfg.Log, "collect topic metrics"))
	wg.Wait()
}

// DatabaseHealth returns the state of PostgreSQL, cached for 5 seconds or more.
func (svc *Monitor) DatabaseHealth(ctx context.Context) (store.Health, error) {
	return svc.health.get(ctx)
}

// Usage reports on all queues, cached for 5 seconds or more; see Usage.At. The result is
// shared and must not be modified.
func (svc *Monitor) Usage(ctx context.Context) (*queentype.Usage, error) {
	sample, err := svc.topics.get(ctx)
	return sample.usage, err
}

// Describe implements prometheus.Collector.
func (svc *Monitor) Describe(ch chan<- *prometheus.Desc) {
	for _, f := range families {
		ch <- f.desc
	}
}

// Collect implements prometheus.Collector. It never fails, because the broker's other
// metrics matter most while PostgreSQL is down.
func (svc *Monitor) Collect(ch chan<- prometheus.Metric) {
	svc.collectBroker(ch) // first, so that the queries below do not show as pool use
	ctx, cancel := context.WithTimeout(svc.cfg.Context, scrapeWait)
	defer cancel()
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { svc.collectOutbox(ctx, ch) }) // a large backlog must not use up the wait
	wg.Go(func() { svc.collectTimers(ctx, ch) })
	svc.collectHealth(ctx, ch)
	if svc.cfg.SeriesMax < 0 {
		return
	}
	sample, _ := svc.topics.get(ctx) // after an error, the timestamp shows that the sample is old
	at := 0.0
	if sample.usage != nil {
		at = float64(sample.usage.At.UnixMilli()) / 1000
	}
	ch <- refreshedAt.with(at)
	for _, m := range sample.series {
		ch <- m
	}
}

// OutboxBacklog returns the totals of the outbox, cached for 5 seconds or more.
func (svc *Monitor) OutboxBacklog(ctx context.Context) (store.OutboxBacklog, error) {
	return svc.outbox.get(ctx)
}

func (svc *Monitor) collectOutbox(ctx context.Context, ch chan<- prometheus.Metric) {
	if backlog, err := svc.OutboxBacklog(ctx); err == nil {
		ch <- outboxPending.with(float64(backlog.Pending))
		ch <- outboxAge.with(backlog.OldestAge.Seconds())
		ch <- outboxFailed.with(float64(backlog.Failed))
	}
}

// TimerTotals returns the totals of all timers. The result may be cached.
func (svc *Monitor) TimerTotals(ctx context.Context) (store.TimerTotals, error) {
	return svc.timers.get(ctx)
}

func (svc *Monitor) collectTimers(ctx context.Context, ch chan<- prometheus.Metric) {
	if totals, err := svc.TimerTotals(ctx); err == nil {
		ch <- timersPending.with(float64(totals.Pending))
		ch <- timersFailing.with(float64(totals.Failing))
		ch <- timersOverdue.with(totals.Overdue.Seconds())
	}
}
