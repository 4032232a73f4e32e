package main

import "queenmq/cmd/queen/bench"

const (
	jobBytes = 100
	// backlog is more jobs than a round works off. Queen's workers start again as a new group.
	backlog = 100_000
	hour    = 3600
)

// smallOperations lists the loads that send one message, take one job or commit one small
// transaction, and the batches that they are measured beside.
func smallOperations() []comparison {
	return []comparison{
		{name: "Push with an id, 1 client", load: push(1, 1), against: riverPeer, other: insertJobs(1, 1), light: true},
		{name: "Push with an id, 32 clients", load: push(32, 1), against: riverPeer, other: insertJobs(32, 1), light: true},
		{name: "Push batches of 100, 8 clients", load: push(8, 100), against: riverPeer, other: insertJobs(8, 100)},
		{name: "Go worker, 32 handlers", load: goWorker(32), against: riverPeer, other: workJobs(32)},
		{name: "32 unordered workers", load: httpWorkers(true), against: riverPeer, other: workJobs(32)},
		{name: "32 unordered workers, separate acks", load: httpWorkers(false), against: riverPeer, other: workJobs(32)},
		{name: "Offset commits of 32 groups", load: commits(32), against: kafkaPeer, light: true},
		{name: "Transactions over 10 partitions, 8 producers", load: transactions, against: kafkaPeer, records: txnRecords},
		{name: "Latency at 5,000 records/s", load: endToEnd(stream{kind: bench.JSON, size: 1024, partitions: 1}), against: kafkaPeer, latency: true},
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

// httpWorkers is a load of 32 unordered workers on one partition, whose pops take one empty job each.
func httpWorkers(carryAcks bool) load {
	return func(l *lab, t target) bench.Side {
		return &bench.Pop{Push: newPush(l, t, 32, 100, 1), Messages: backlog, Take: 1, Unordered: true, CarryAcks: carryAcks}
	}
}
