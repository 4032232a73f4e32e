package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"queenmq/cmd/queen/bench"
)

// load builds a workload for a server.
type load func(*lab, target) bench.Side

// peer is what Queen is compared with.
type peer struct {
	name string
	// start is nil if the peer is the measured broker itself, under another load.
	start func(ctx context.Context, l *lab, delayed bool) (target, error)
	jvm   bool // needs a warm-up
}

var (
	riverPeer = peer{name: "River", start: func(ctx context.Context, l *lab, delayed bool) (t target, err error) {
		t.database, err = l.newDatabase(ctx, delayed)
		return t, err
	}}
	kafkaPeer = peer{name: "Kafka", jvm: true, start: func(ctx context.Context, l *lab, _ bool) (target, error) {
		return l.startKafka(ctx)
	}}
	// syncingPeer is for loads that set flush.messages=1.
	syncingPeer = peer{name: "Kafka syncing", jvm: true, start: kafkaPeer.start}
)

// otherQueen is a peer that runs another binary, or the same one with other flags.
func otherQueen(name, binary string, args ...string) peer {
	return peer{name: name, start: func(ctx context.Context, l *lab, delayed bool) (target, error) {
		return l.startBroker(ctx, cmp.Or(binary, l.queen), delayed, args...)
	}}
}

// comparison is one row of a table.
type comparison struct {
	name    string
	load    load
	against peer
	other   load // the peer's load; nil if it is the same
	// start runs the measured broker; nil uses the default flags.
	start   func(context.Context, *lab) (target, error)
	latency bool // compare latency instead of throughput
	light   bool // the load writes little, so the sides alternate quickly and without checkpoints
	records int  // per counted operation; 0 means 1
	chart   bool // show it in the chart
	cpu     bool // report the servers' CPU time instead of the peak RSS
}

// lightTurn is shorter than the disk's slow phases, so that they affect both sides of a pair.
const lightTurn = 100 * time.Millisecond

// result is a measured comparison.
type result struct {
	bench.Outcome
	peakRSS int64      // of the broker, unless the load reports its own, in bytes; 0 if unknown
	cpu     [2]cpuCost // of Queen and the peer, with comparison.cpu
}

// compare starts the servers, runs the rounds and stops the servers.
func (l *lab) compare(ctx context.Context, c comparison, delayed bool) (r result, err error) {
	stop := l.scope()
	defer func() { err = errors.Join(err, stop()) }()
	var queen target
	if c.start != nil {
		queen, err = c.start(ctx, l)
	} else {
		queen, err = l.startBroker(ctx, l.queen, delayed)
	}
	other := queen
	if err == nil && c.against.start != nil {
		other, err = c.against.start(ctx, l, delayed)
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
	if c.cpu {
		plan.Discard++ // each new connection to PostgreSQL first compiles the functions
		a, b = withCPU{a, queen, &r.cpu[0]}, withCPU{b, other, &r.cpu[1]}
	}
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
	start := c.start
	c.other, c.against = nil, otherQueen("The base", l.base)
	if start != nil {
		c.against.start = func(ctx context.Context, l *lab, _ bool) (target, error) {
			defer func(queen string) { l.queen = queen }(l.queen)
			l.queen = l.base
			return start(ctx, l)
		}
	}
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
