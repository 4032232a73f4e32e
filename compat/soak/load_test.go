//go:build soak

package soak

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/client"
)

const (
	// retention is that of every queue, and therefore the time that a consumer has for a message.
	retention = 3 * time.Minute
	// stepTimeout limits one step of a workload. It allows for a busy machine.
	stepTimeout = 2 * time.Minute
	// errorsMax is the number of failed steps that ends the run early.
	errorsMax = 50
)

var storageModes = []string{"database", "tiered", "direct"}

// load runs the workloads. No fault is injected, so every failed step fails the test.
type load struct {
	servers
	t    *testing.T
	db   *pgxpool.Pool
	http []*client.Client // one for each broker

	writers, readers *crew
	groups           []*pending // complete once startLoad has returned
	messages, errors atomic.Int64

	mu        sync.Mutex
	latencies map[string][]float64 // seconds, by operation, since the last sample; guarded by mu
}

// crew is a set of workloads that stop together.
type crew struct {
	load *load
	ctx  context.Context
	end  context.CancelFunc
	wg   sync.WaitGroup
}

func (l *load) newCrew() *crew {
	c := &crew{load: l}
	c.ctx, c.end = context.WithCancel(l.t.Context())
	l.t.Cleanup(c.stop)
	return c
}

// stop waits for the steps in flight.
func (c *crew) stop() {
	c.end()
	c.wg.Wait()
}

// every runs step once per period, with a rising i. A step that is late runs at once, and missed
// steps are not made up for.
func (c *crew) every(period time.Duration, name string, step func(ctx context.Context, i int) error) {
	c.wg.Go(func() {
		tick := time.NewTicker(period)
		defer tick.Stop()
		for i := 0; c.ctx.Err() == nil; i++ {
			ctx, cancel := context.WithTimeout(c.load.t.Context(), stepTimeout)
			c.load.report(name, step(ctx, i))
			cancel()
			select {
			case <-tick.C:
			case <-c.ctx.Done():
			}
		}
	})
}

func (l *load) report(name string, err error) {
	if err == nil || l.t.Context().Err() != nil {
		return
	}
	l.t.Errorf("%s: %v", name, err)
	if l.errors.Add(1) == errorsMax {
		l.writers.end()
	}
}

// startLoad creates the queues and starts all workloads.
func startLoad(t *testing.T, s servers) *load {
	l := &load{servers: s, t: t, latencies: map[string][]float64{}}
	var err error
	l.db, err = pgxpool.New(t.Context(), s.databaseURL)
	must(t, err)
	t.Cleanup(l.db.Close)
	for _, b := range s.brokers {
		c, err := client.New(client.Config{URL: "http://" + b.http})
		must(t, err)
		t.Cleanup(c.Close)
		l.http = append(l.http, c)
	}
	l.writers, l.readers = l.newCrew(), l.newCrew()
	l.startKafka()
	l.startHTTP()
	l.startSQL()
	l.readers.every(10*time.Second, "deliveries", func(context.Context, int) error { return l.dropOverdue(retention) })
	return l
}

// finish stops the writers, and the readers once they have every message.
func (l *load) finish() {
	l.writers.stop()
	_ = poll.Within(retention).Retry(l.t.Context(), func() error { // dropOverdue reports the rest
		for _, g := range l.groups {
			if g.count() > 0 {
				return fmt.Errorf("%s lags", g.group)
			}
		}
		return nil
	})
	l.readers.stop()
	l.report("deliveries", l.dropOverdue(0))
}

func (l *load) dropOverdue(age time.Duration) (err error) {
	for _, g := range l.groups {
		err = errors.Join(err, g.dropOverdue(age))
	}
	return err
}

func (l *load) newGroup(name string) *pending {
	p := &pending{group: name, sentAt: map[int64]time.Time{}}
	l.groups = append(l.groups, p)
	return p
}

// newMessage returns a message of about the given size, which the groups must consume.
func (l *load) newMessage(size int, groups ...*pending) message {
	m := message{N: l.messages.Add(1), Pad: padding(size)}
	for _, g := range groups {
		g.expect(m)
	}
	return m
}

// via spreads requests over the brokers.
func (l *load) via(i int) *client.Client { return l.http[i%len(l.http)] }

// timed records the latency of a request.
func (l *load) timed(operation string, request func() error) error {
	start := time.Now()
	err := request()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.latencies[operation] = append(l.latencies[operation], time.Since(start).Seconds())
	return err
}

// takeLatencies returns the latencies since its last call.
func (l *load) takeLatencies() map[string][]float64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	taken := l.latencies
	l.latencies = map[string][]float64{}
	return taken
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
