package main

import (
	"context"
	"fmt"

	"queenmq/cmd/queen/bench"
)

// table is a generated part of the page: comparisons, then the figures of a program.
type table struct {
	name        string // as in the page's marker
	comparisons []comparison
	delayed     bool     // also measure each comparison with the longer round trip
	method      string   // replaces "N pairs of 1s" in the caption; ROUNDS stands for N
	columns     []string // the headings of a program's results, if it has several
	needs       string   // a file of the repository, without which the table is skipped
	selects     bool     // the program obeys -rows and -base
	program     func(context.Context, *lab) ([]figure, error)
}

func tables() []table {
	return []table{
		{name: "jobs", program: ordinaryJobs, selects: true, method: "ROUNDS rounds of " + jobRound.String(), columns: jobColumns},
		{name: "sqljobs", program: jobsFromSQL, selects: true, method: "ROUNDS rounds of " + jobRound.String(), columns: jobColumns},
		{name: "snapshot", program: longTransaction, selects: true, method: "ROUNDS pairs of " + snapshotRound.String(), columns: snapshotColumns},
		{name: "java", program: javaClients(javaLoads()), selects: true, method: "ROUNDS pairs of " + javaRound.String(), columns: javaColumns},
		{name: "distant", program: javaClients(distantJavaLoads()), selects: true, method: "ROUNDS pairs of " + javaRound.String(), columns: javaColumns},
		{name: "application", program: sharedDatabase, method: "ROUNDS rounds of " + applicationRound.String(), columns: applicationColumns},
		{name: "small", comparisons: smallOperations(), delayed: true},
		{name: "clients", comparisons: moreClients()},
		{name: "workers", comparisons: pythonAndNode(), method: "ROUNDS pairs of " + workerRound.String()},
		{name: "pools", comparisons: pools(), program: urgentDelay, method: "ROUNDS pairs of " + workerRound.String()},
		{name: "django", program: djangoBackends, method: "ROUNDS rounds", columns: djangoColumns, needs: redisBinary},
		{name: "brokers", comparisons: threeBrokers()},
		{name: "kafka", comparisons: againstKafka()},
		{name: "compressed", comparisons: defaultFranzGo()},
		{name: "nisshi", comparisons: againstNisshi(), needs: nisshiBinary},
		{name: "objects", comparisons: objectStorage()},
		{name: "transactions", comparisons: kafkaTransactions()},
		{name: "share", comparisons: shareGroups()},
		{name: "keys", comparisons: keyOrder()},
		{name: "dedup", comparisons: deduplication(), program: tenMillionIDs},
		{name: "jetstream", comparisons: againstJetStream(), needs: natsBinary},
		{name: "postgresql", comparisons: againstPostgreSQL()},
		{name: "security", comparisons: security()},
		{name: "merging", program: mergedReads},
		{name: "outbox", comparisons: commitRate(), program: outbox},
		{name: "complete", comparisons: completingInSQL(), method: "ROUNDS pairs of " + completeRound.String()},
		{name: "sink", comparisons: sinks(), method: "ROUNDS pairs"},
		{name: "mirror", program: mirroring, method: "ROUNDS pairs"},
		{name: "failover", program: failovers, method: "ROUNDS of each event"},
		{name: "scaling", program: scaling, method: "one run of 4s"},
		{name: "orders", program: partitionPerOrder("FINISHED=1000000", "ORDERS=6000"), method: "3 rounds of 6,000 customers", columns: orderColumns},
		{name: "unordered", program: partitionPerOrder("FINISHED=100000", "ORDERS=3000", "ORDERED=false"), method: "3 rounds of 3,000 customers", columns: orderColumns},
		{name: "backlog", program: partitionPerOrder("FINISHED=1000000", "ORDERS=3000", "BACKLOG=1"), method: "3 rounds of 3,000 customers", columns: orderColumns},
		{name: "sizing", program: sizing, method: "one run of 500 MB and 10,000 jobs", columns: []string{
			"Per GB", "Per 1,000 requests, 64 partitions", "Per 1,000 requests, a partition per customer", "Idle",
		}},
		{name: "empty", program: emptyPartitions, method: "one attempt", columns: []string{"10,000 partitions", "1,000,000 partitions"}},
	}
}

// produceAgainstKafka compares each stream with a Kafka that syncs, and with one that does not.
func produceAgainstKafka(streams []stream) (all []comparison) {
	for _, s := range streams {
		name := "Produce " + s.String()
		all = append(all,
			comparison{name: name, load: produce(s), against: syncingPeer, other: produce(s.syncing())},
			comparison{name: name, load: produce(s), against: kafkaPeer})
	}
	return all
}

func defaultFranzGo() []comparison {
	return produceAgainstKafka([]stream{
		{kind: bench.JSON, size: 1024, partitions: 1, compression: defaultCompression},
		{kind: bench.JSON, size: 1024, partitions: 100, compression: defaultCompression},
	})
}

func againstKafka() []comparison {
	all := produceAgainstKafka([]stream{
		{kind: bench.JSON, size: 1024, partitions: 1},
		{kind: bench.JSON, size: 1024, partitions: 100},
		{kind: bench.JSON, size: 100, partitions: 100, compression: "lz4"},
		{kind: bench.Random, size: 1024, partitions: 12},
	})
	json, random := stream{kind: bench.JSON, size: 1024, partitions: 100}, stream{kind: bench.Random, size: 1024, partitions: 12}
	return append(all,
		comparison{name: "Consume 128 MB of " + json.String(), load: consume(json, 128), against: kafkaPeer},
		comparison{name: "Consume 512 MB of " + random.String() + ", from PostgreSQL", load: consume(random, 512), against: kafkaPeer, start: withFlags("--read-cache-mb=0")},
		comparison{name: "Latency at 5,000 records/s, 100 partitions", load: endToEnd(json), against: syncingPeer, other: endToEnd(json.syncing()), latency: true},
		comparison{name: "Latency at 5,000 records/s, 100 partitions", load: endToEnd(json), against: kafkaPeer, latency: true})
}

func objectStorage() []comparison {
	plain := stream{kind: bench.Random, size: 1024, partitions: 12}
	direct, inDatabase := plain.with("queen.storage", "direct"), plain.with("queen.storage", "database")
	all := []comparison{
		{name: "Produce", load: produce(direct), against: peer{name: "A `database` topic"}, other: produce(inDatabase)},
		{name: "Produce", load: produce(direct), against: syncingPeer, other: produce(plain.syncing())},
		{name: "Produce", load: produce(direct), against: kafkaPeer, other: produce(plain)},
		{name: "Consume 1 GB", load: consume(direct, 1000), against: kafkaPeer, other: consume(plain, 1000)},
		{name: "Latency at 5,000 records/s", load: endToEnd(direct), against: peer{name: "A `database` topic"}, other: endToEnd(inDatabase), latency: true},
	}
	for i := range all {
		all[i].start = func(ctx context.Context, l *lab) (target, error) {
			dir, err := l.tempDir()
			if err != nil {
				return target{}, err
			}
			return l.startBroker(ctx, l.queen, false, "--object-store=file://"+dir)
		}
	}
	return all
}

func kafkaTransactions() []comparison {
	return []comparison{
		{name: "1 partition, 1 producer", load: transactions(1, 1, false), against: kafkaPeer, records: txnRecords},
		{name: "1 partition, 8 producers", load: transactions(8, 1, false), against: kafkaPeer, records: txnRecords},
		{name: "10 partitions, 1 producer", load: transactions(1, 10, false), against: kafkaPeer, records: txnRecords},
		{name: "Commit to visibility, 10 partitions", load: transactions(1, 10, true), against: kafkaPeer, latency: true},
	}
}

func shareGroups() []comparison {
	slowJobs := func(n int) load {
		return func(l *lab, t target) bench.Side {
			return &bench.Pop{Push: newPush(l, t, n, 100, 1), Messages: 10_000, Take: 1, Unordered: true, Work: slowJob}
		}
	}
	return []comparison{
		{name: "8 share consumers, 100 records per fetch", load: shareConsume(8, 1), against: kafkaPeer},
		{name: "32 share consumers, 64 partitions", load: shareConsume(32, 64), against: kafkaPeer},
		{name: "32 unordered workers beside 32 producers, 64 partitions", load: liveWorkers{partitions: 64}.load, against: peer{name: "An ordered group"}, other: liveWorkers{partitions: 64, ordered: true}.load},
		{name: fmt.Sprint("8 unordered workers, jobs of ", slowJob.Milliseconds(), " ms"), load: slowJobs(8), against: peer{name: "1 worker"}, other: slowJobs(1)},
	}
}

// batches is a load of 8 clients that push batches of 100 messages of 256 B.
func batches(change func(*bench.Push)) load {
	return func(l *lab, t target) bench.Side {
		p := newPush(l, t, 8, 100, 12)
		p.Payload = payload(bench.Text, 256)
		change(p)
		return p
	}
}

func againstPostgreSQL() []comparison {
	random := stream{kind: bench.Random, size: 1024, partitions: 12}
	return []comparison{
		{name: "Produce " + random.String(), load: produce(random), against: peer{name: "`baseline`"}, other: func(l *lab, _ target) bench.Side {
			return &bench.Baseline{DB: l.db, Payload: payload(bench.Random, 1024), Connections: 8, Duration: l.duration / 2}
		}},
		{name: "Push batches of 100", load: batches(func(*bench.Push) {}), against: peer{name: "`rows`"}, other: func(l *lab, _ target) bench.Side {
			return &bench.Rows{DB: l.db, Partitions: 12, Batch: 100, Connections: 8, Payload: payload(bench.Text, 256), IDs: bench.UUIDs}
		}},
	}
}

func security() []comparison {
	open := otherQueen("An open broker", "")
	random := stream{kind: bench.Random, size: 1024, partitions: 12}
	return []comparison{
		{name: "Produce " + random.String(), load: produce(random), against: open, start: startSecured},
		{name: "Push batches of 100", load: batches(func(*bench.Push) {}), against: open, start: startSecured, light: true},
	}
}

// withFlags starts the measured broker with further flags.
func withFlags(args ...string) func(context.Context, *lab) (target, error) {
	return func(ctx context.Context, l *lab) (target, error) { return l.startBroker(ctx, l.queen, false, args...) }
}

var orderColumns = []string{"Result", "Against", "Ratio"}
