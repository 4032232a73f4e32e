package main

import (
	"context"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"queenmq/compat/broker"
)

// threeBrokers compares three brokers with a database that has a single one.
func threeBrokers() []comparison {
	row := func(name string, w liveWorkers) comparison {
		return comparison{name: name, load: w.load, start: brokers(3, withFlags()), against: peer{name: "One", start: withFlags()}}
	}
	return []comparison{
		row("Unordered, one partition", liveWorkers{order: "none", partitions: 1}),
		row("Ordered, 64 partitions", liveWorkers{order: "partition", partitions: 64}),
		row("A partition per customer", liveWorkers{order: "partition"}),
	}
}

// brokers starts a broker with first, and more on its database until there are n.
func brokers(n int, first starter) starter {
	return func(ctx context.Context, l *lab) (target, error) {
		t, err := first(ctx, l)
		for err == nil && len(t.brokers) < n {
			err = l.addBroker(ctx, &t)
		}
		if n > 1 {
			time.Sleep(2 * time.Second) // the brokers learn of each other
		}
		return t, err
	}
}

// addBroker starts another broker on a target's database.
func (l *lab) addBroker(ctx context.Context, t *target) (err error) {
	cfg := t.config
	cfg.DataDir, err = l.tempDir()
	if err != nil {
		return err
	}
	p, err := broker.Start(ctx, cfg)
	if err != nil {
		return fmt.Errorf("broker %d: %w", len(t.brokers)+1, err)
	}
	l.onClose(p.Kill)
	t.brokers = append(t.brokers, p)
	return nil
}

// inTurn returns a transport that sends each request to the target's next broker.
func (t target) inTurn(transport http.RoundTripper) http.RoundTripper {
	return &roundRobin{transport: transport, brokers: t.brokers}
}

type roundRobin struct {
	transport http.RoundTripper
	brokers   []*broker.Process
	requests  atomic.Int64
}

func (rr *roundRobin) RoundTrip(r *http.Request) (*http.Response, error) {
	to, location := *r, *r.URL
	location.Host, to.URL = rr.brokers[int(rr.requests.Add(1))%len(rr.brokers)].HTTP, &location
	return rr.transport.RoundTrip(&to)
}
