package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"queenmq/cmd/queen/bench"
)

// table is a generated part of the page. It has either comparisons or a program.
type table struct {
	name        string // as in the page's marker
	tools       string // the arguments of .ci/need
	method      string // replaces "N pairs of 1s" in the caption; ROUNDS stands for N
	comparisons []comparison

	program func(context.Context, *lab) ([]figure, error)
	columns []string // the headings of the program's results, if it has several
	selects bool     // the program obeys -rows and -base
}

func tables() []table {
	const kafka, jdk = "java maven", "jdk maven"
	return []table{
		{name: "jobs", program: ordinaryJobs, selects: true, method: "ROUNDS rounds of " + jobRound.String(), columns: jobColumns},
		{name: "sqljobs", program: jobsFromSQL, selects: true, method: "ROUNDS rounds of " + jobRound.String(), columns: jobColumns},
		{name: "snapshot", program: longTransaction, selects: true, method: "ROUNDS pairs of " + snapshotRound.String(), columns: snapshotColumns},
		{name: "java", tools: jdk, program: javaClients(javaLoads()), selects: true, method: "ROUNDS pairs of " + javaRound.String(), columns: javaColumns},
		{name: "distant", tools: jdk, program: javaClients(distantJavaLoads()), selects: true, method: "ROUNDS pairs of " + javaRound.String(), columns: javaColumns},
		{name: "application", tools: jdk, program: sharedDatabase, method: "ROUNDS rounds of " + applicationRound.String(), columns: applicationColumns},
		{name: "small", tools: kafka, comparisons: smallOperations()},
		{name: "workers", tools: "venv npm nodejs", comparisons: pythonAndNode(), method: "ROUNDS pairs of " + workerRound.String()},
		{name: "django", tools: "python redis-server", program: djangoBackends, method: "ROUNDS rounds", columns: djangoColumns},
		{name: "brokers", comparisons: threeBrokers()},
		{name: "kafka", tools: kafka, comparisons: againstKafka()},
		{name: "compressed", tools: kafka, comparisons: defaultFranzGo()},
		{name: "objects", tools: kafka, comparisons: objectStorage()},
		{name: "share", tools: kafka, comparisons: shareGroups()},
		{name: "keys", comparisons: keyOrder()},
		{name: "limits", comparisons: unreachedLimits(), method: "ROUNDS pairs"},
		{name: "dedup", comparisons: deduplication()},
		{name: "ids", program: cacheMemory, method: "one run"},
		{name: "jetstream", tools: "nats-server", comparisons: againstJetStream()},
		{name: "security", comparisons: security()},
		{name: "outbox", comparisons: commitRate()},
		{name: "complete", comparisons: completingInSQL(), method: "ROUNDS pairs of " + completeRound.String()},
		{name: "sink", comparisons: sinks(), method: "ROUNDS pairs"},
		{name: "mirror", tools: kafka, program: mirroring, method: "ROUNDS pairs"},
		{name: "failover", program: failovers, method: "ROUNDS of each event"},
		{name: "sizing", program: sizing, method: "one run", columns: sizingColumns},
	}
}

func tableNames() string {
	var names []string
	for _, t := range tables() {
		names = append(names, t.name)
	}
	return strings.Join(names, ", ")
}

// selectTables returns the tables of a list with commas, or all tables for an empty list.
func selectTables(names string) (selected []table, _ error) {
	all := tables()
	if names == "" {
		return all, nil
	}
	for name := range strings.SplitSeq(names, ",") {
		i := slices.IndexFunc(all, func(t table) bool { return t.name == name })
		if i < 0 {
			return nil, fmt.Errorf("there is no table %q; the tables are %s", name, tableNames())
		}
		selected = append(selected, all[i])
	}
	return selected, nil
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
		{kind: bench.Random, size: 1024, partitions: 12},
	})
	json, random := stream{kind: bench.JSON, size: 1024, partitions: 100}, stream{kind: bench.Random, size: 1024, partitions: 12}
	return append(all,
		comparison{name: "Consume 128 MB of " + json.String(), load: consume(json, 128), against: kafkaPeer},
		comparison{name: "Consume 512 MB of " + random.String() + ", from PostgreSQL", load: consume(random, 512), against: kafkaPeer, start: withFlags("--read-cache-mb=0")})
}

func objectStorage() []comparison {
	plain := stream{kind: bench.Random, size: 1024, partitions: 12}
	direct := plain.with("queen.storage", "direct")
	start := func(ctx context.Context, l *lab) (target, error) {
		dir, err := l.tempDir()
		if err != nil {
			return target{}, err
		}
		return l.startBroker(ctx, l.queen, "--object-store=file://"+dir)
	}
	return []comparison{
		{name: "Produce", start: start, load: produce(direct), against: syncingPeer, other: produce(plain.syncing())},
		{name: "Produce", start: start, load: produce(direct), against: kafkaPeer, other: produce(plain)},
		{name: "Consume 1 GB", start: start, load: consume(direct, 1000), against: kafkaPeer, other: consume(plain, 1000)},
	}
}

func shareGroups() []comparison {
	return []comparison{{name: "8 share consumers, 100 records per fetch", load: shareConsume, against: kafkaPeer}}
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

func security() []comparison {
	open := peer{name: "An open broker", start: withFlags()}
	return []comparison{{name: "Push batches of 100", load: batches(func(*bench.Push) {}), against: open, start: startSecured, light: true}}
}
