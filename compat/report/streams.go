package main

import (
	"cmp"
	"fmt"
	"time"

	"queenmq/cmd/queen/bench"
)

// stream describes the records and the topic of a Kafka load.
type stream struct {
	kind             bench.PayloadKind
	size, partitions int
	compression      string // empty for none
	config           map[string]string
}

// String describes the stream in a table.
func (s stream) String() string {
	text := map[bench.PayloadKind]string{bench.JSON: "JSON", bench.Random: "random"}[s.kind]
	if s.compression != "" {
		text += " in " + s.compression
	}
	if s.partitions == 1 {
		return fmt.Sprintf("%d B %s, 1 partition", s.size, text)
	}
	return fmt.Sprintf("%d B %s, %d partitions", s.size, text, s.partitions)
}

// with returns the stream with one topic config.
func (s stream) with(name, value string) stream {
	s.config = map[string]string{name: value}
	return s
}

// syncing makes Kafka as durable as Queen.
func (s stream) syncing() stream { return s.with("flush.messages", "1") }

func (s stream) side(l *lab, t target, clients int, linger time.Duration) *bench.Kafka {
	return &bench.Kafka{
		Brokers: []string{t.kafka}, Topic: l.name(), Partitions: s.partitions, Compression: cmp.Or(s.compression, "none"), Idempotent: true,
		Linger: linger, Connections: clients, Payload: payload(s.kind, s.size), TopicConfig: s.config, Login: t.login,
	}
}

// These are franz-go's defaults.
const (
	linger             = 10 * time.Millisecond
	defaultCompression = "snappy"
)

func produce(s stream) load {
	return func(l *lab, t target) bench.Side { return s.side(l, t, 4, linger) }
}

func consume(s stream, megabytes int64) load {
	return func(l *lab, t target) bench.Side {
		return &bench.Consume{Kafka: s.side(l, t, 4, linger), FillBytes: megabytes * 1e6}
	}
}

func shareConsume(l *lab, t target) bench.Side {
	s := stream{kind: bench.Random, size: 256, partitions: 1}
	return &bench.Share{Kafka: s.side(l, t, 4, linger), Members: 8, Backlog: 300_000, Take: 100}
}

func endToEnd(s stream) load {
	return func(l *lab, t target) bench.Side { return &bench.E2E{Kafka: s.side(l, t, 1, 0), Rate: 5000} }
}

func commits(groups int) load {
	return func(l *lab, t target) bench.Side {
		return &bench.Commit{Kafka: stream{kind: bench.Random, size: jobBytes, partitions: 32}.side(l, t, groups, 0)}
	}
}

const txnRecords = 10

func transactions(l *lab, t target) bench.Side {
	s := stream{kind: bench.Random, size: 1024, partitions: 10}
	return &bench.Txn{Kafka: s.side(l, t, 8, linger), Records: txnRecords}
}
