package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"queenmq/cmd/queen/bench"
)

// load builds a workload for a server.
type load func(*lab, target) bench.Side

// starter starts a server, which runs until the lab's scope ends.
type starter func(context.Context, *lab) (target, error)

// withFlags starts a broker with further flags.
func withFlags(args ...string) starter {
	return func(ctx context.Context, l *lab) (target, error) { return l.startBroker(ctx, l.queen, args...) }
}

// emptyDatabase is the server of a peer that is a library.
func emptyDatabase(ctx context.Context, l *lab) (t target, err error) {
	t.database, err = l.newDatabase(ctx)
	return t, err
}

// peer is what Queen is compared with.
type peer struct {
	name  string
	start starter // nil if the peer is the measured broker itself, under another load
	jvm   bool    // needs a warm-up
}

var (
	riverPeer = peer{name: "River", start: emptyDatabase}
	kafkaPeer = peer{name: "Kafka", jvm: true, start: func(ctx context.Context, l *lab) (target, error) { return l.startKafka(ctx) }}
	// syncingPeer is for loads that set flush.messages=1.
	syncingPeer = peer{name: "Kafka syncing", jvm: true, start: kafkaPeer.start}
)

// comparison is one row of a table.
type comparison struct {
	name    string
	load    load
	against peer
	other   load    // the peer's load; nil if it is the same
	start   starter // of the measured broker; nil uses the default flags
	latency bool    // compare latency instead of throughput
	light   bool    // the load writes little, so the sides alternate quickly and without checkpoints
	records int     // per counted operation; 0 means 1
}

func (c comparison) startQueen(ctx context.Context, l *lab) (target, error) {
	if c.start == nil {
		return l.startBroker(ctx, l.queen)
	}
	return c.start(ctx, l)
}

// lightTurn is shorter than the disk's slow phases, so that they affect both sides of a pair.
const lightTurn = 100 * time.Millisecond

// result is a measured comparison.
type result struct {
	bench.Outcome
	peakRSS int64 // of the broker, unless the load reports its own, in bytes; 0 if unknown
}

// compare starts the servers, runs the rounds and stops the servers.
func (l *lab) compare(ctx context.Context, c comparison) (r result, err error) {
	stop := l.scope()
	defer func() { err = errors.Join(err, stop()) }()
	queen, err := c.startQueen(ctx, l)
	other := queen
	if err == nil && c.against.start != nil {
		other, err = c.against.start(ctx, l)
	}
	if err != nil {
		return r, err
	}
	if c.other == nil {
		c.other = c.load
	}
	if c.against.jvm {
		if err := l.warmKafka(ctx, c.other(l, other)); err != nil {
			return r, err
		}
	}
	plan := bench.Plan{Rounds: l.rounds, Discard: 1, Duration: l.duration, CompareLatency: c.latency, Settle: l.db.Settle}
	if c.light {
		plan.Turn, plan.Settle = lightTurn, nil
	}
	if err := l.db.Settle(ctx); err != nil {
		return r, err
	}
	a, b := c.load(l, queen), c.other(l, other)
	r.Outcome, err = bench.Run(ctx, plan, a, b)
	r.peakRSS = peakRSS(queen.brokers[0].PID())
	if client, ok := a.(interface{ peakRSS() int64 }); ok {
		r.peakRSS = client.peakRSS()
	}
	return r, err
}

// warmKafka runs each kind of load once before it is measured, until the JVM has compiled its code.
func (l *lab) warmKafka(ctx context.Context, side bench.Side) error {
	kind := fmt.Sprintf("%T", side)
	if l.warm[kind] {
		return nil
	}
	l.warm[kind] = true
	_, err := bench.Run(ctx, bench.Plan{Discard: int(l.warmUp / time.Second), Duration: time.Second * 4 / 5}, side, nil)
	return err
}

// againstBase changes a comparison to one with the -base binary under the same load.
func (l *lab) againstBase(c comparison) comparison {
	c.other, c.against = nil, peer{name: "The base", start: func(ctx context.Context, l *lab) (target, error) {
		defer func(queen string) { l.queen = queen }(l.queen)
		l.queen = l.base
		return c.startQueen(ctx, l)
	}}
	return c
}

// payload returns values of a kind and size that the tables name, so it cannot fail.
func payload(kind bench.PayloadKind, size int) *bench.Payload {
	p, err := bench.NewPayload(kind, size, uint64(time.Now().UnixNano()))
	if err != nil {
		panic("BUG: " + err.Error())
	}
	return p
}
