package main

import (
	"time"

	"queenmq/cmd/queen/bench"
)

const (
	jobBytes = 100
	// backlog is more jobs than a round works off. Queen's workers start again as a new group.
	backlog = 100_000
	hour    = 3600
	slowJob = 20 * time.Millisecond
)

// smallOperations lists the loads that send one message, take one job or commit one small
// transaction, and the batches that they are measured beside.
func smallOperations() []comparison {
	return []comparison{
		{name: "Push with an id, 1 client", load: push(1, 1), against: riverPeer, other: insertJobs(1, 1), chart: true, light: true},
		{name: "Push with an id, 32 clients", load: push(32, 1), against: riverPeer, other: insertJobs(32, 1), chart: true, light: true},
		{name: "Push batches of 100, 8 clients", load: push(8, 100), against: riverPeer, other: insertJobs(8, 100), chart: true},
		{name: "Go worker, 32 handlers", load: goWorker(32), against: riverPeer, other: workJobs(32), chart: true},
		{name: "32 unordered workers", load: workers{n: 32, unordered: true, carry: true}.load, against: riverPeer, other: workJobs(32), chart: true},
		{name: "32 unordered workers, separate acks", load: workers{n: 32, unordered: true}.load, against: riverPeer, other: workJobs(32)},
		{name: "32 ordered workers", load: workers{n: 32, carry: true}.load, against: riverPeer, other: workJobs(32), chart: true},
		{name: "32 ordered workers, separate acks", load: workers{n: 32}.load, against: riverPeer, other: workJobs(32)},
		{name: "8 ordered workers, batches of 100", load: workers{n: 8, batch: 100}.load, against: riverPeer, other: workJobs(800)},
		{name: "Produce one record at a time", load: syncProduce(1, 1, 1), against: kafkaPeer, chart: true, light: true},
		{name: "Produce one record to each of 100 partitions, 8 clients", load: syncProduce(8, 100, 100), against: kafkaPeer, chart: true, light: true},
		{name: "Push one message to each of 100 partitions, 8 clients", load: scatteredPush, against: riverPeer, other: insertJobs(8, 100), light: true},
		{name: "Offset commits of 32 groups", load: commits(32), against: kafkaPeer, light: true},
		{name: "Transactions over 10 partitions, 8 producers", load: transactions(8, 10, false), against: kafkaPeer, records: txnRecords, chart: true},
		{name: "Latency at 5,000 records/s", load: endToEnd(stream{kind: bench.JSON, size: 1024, partitions: 1}), against: kafkaPeer, latency: true},
	}
}

// moreClients compares ten times the clients with the loads of smallOperations.
func moreClients() []comparison {
	tenth := peer{name: "A tenth of the clients"}
	return []comparison{
		{name: "Push with an id, 320 clients", load: push(320, 1), against: tenth, other: push(32, 1)},
		{name: "320 unordered workers", load: workers{n: 320, unordered: true, carry: true}.load, against: tenth, other: workers{n: 32, unordered: true, carry: true}.load},
		{name: "320 ordered workers, 1,000 partitions", load: workers{n: 320, partitions: 1000, carry: true}.load, against: tenth, other: workers{n: 32, partitions: 1000, carry: true}.load},
		{name: "Offset commits of 320 groups", load: commits(320), against: tenth, other: commits(32)},
		{name: "Transactions over 10 partitions, 80 producers", load: transactions(80, 10, false), against: tenth, other: transactions(8, 10, false), records: txnRecords},
	}
}

func newPush(l *lab, t target, clients, batch, partitions int) *bench.Push {
	return &bench.Push{
		Addr: t.http, Queue: l.name(), Partitions: partitions, Batch: batch, Window: hour, Connections: clients,
		Payload: payload(bench.Text, jobBytes), IDs: bench.UUIDs, Login: t.login,
	}
}

func push(clients, batch int) load {
	return func(l *lab, t target) bench.Side { return newPush(l, t, clients, batch, 1) }
}

func scatteredPush(l *lab, t target) bench.Side {
	p := newPush(l, t, 8, 100, 100)
	p.Scatter = true
	return p
}

func insertJobs(clients, batch int) load {
	return func(_ *lab, t target) bench.Side {
		return &riverInsert{riverQueue{url: t.database, payload: payload(bench.Text, jobBytes)}, clients, batch}
	}
}

func workJobs(workers int) load {
	return func(_ *lab, t target) bench.Side {
		return &riverWork{riverQueue{url: t.database, payload: payload(bench.Text, jobBytes)}, workers, backlog}
	}
}

// workers is a load of HTTP workers with empty jobs. By default each pop takes one job, from one
// partition if the group is unordered and from 100 if it is ordered.
type workers struct {
	n, batch, partitions int
	unordered            bool
	carry                bool // each pop carries the previous acks, if the broker supports that
}

func (w workers) load(l *lab, t target) bench.Side {
	if w.partitions == 0 {
		w.partitions = 100
		if w.unordered {
			w.partitions = 1
		}
	}
	return &bench.Pop{
		Push: newPush(l, t, w.n, 100, w.partitions), Messages: backlog, Take: max(w.batch, 1), Unordered: w.unordered, CarryAcks: w.carry && t.carriesAcks,
	}
}
