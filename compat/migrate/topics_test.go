//go:build clients

package migrate

import (
	"fmt"
	"maps"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/compat/internal/harness"
)

// fixtures create a topic of each kind on Kafka, and return how many records a consumer must read.
var fixtures = map[string]func(c *cluster, topic string) int{
	"codecs":              allCodecs,
	"java-gzip":           recompressed("gzip"),
	"java-snappy":         recompressed("snappy"),
	"java-lz4":            recompressed("lz4"),
	"java-zstd":           recompressed("zstd"),
	"nulls":               nullsAndHeaders,
	"append-time":         logAppendTime,
	"compacted":           compacted,
	"compacted-txn":       compactedTransactions,
	"truncated":           truncatedInsideABatch,
	"empty":               func(c *cluster, topic string) int { c.create(topic, 3); return 0 },
	"emptied":             emptied,
	"txn-interleaved":     interleavedTransactions,
	"txn-ends-aborted":    endsWithAnAbortedRun,
	"txn-only-aborted":    onlyAborted,
	"txn-start-in-middle": truncatedInsideTransactions,
}

func TestEveryKindOfTopicReadsTheSame(t *testing.T) {
	t.Parallel()
	m := sharedMigration(t, "kinds-")
	counts, total := make(map[string]int), 0
	for name, fill := range fixtures {
		topic := "kinds-" + name
		counts[topic] = fill(m.kafka, topic)
		total += counts[topic]
		m.kafka.settle(topic)
	}
	topics := slices.Sorted(maps.Keys(counts))
	m.run(0, "check")
	m.copyOnce()

	verified := m.run(0, "verify")
	for _, topic := range topics {
		m.wantSame(topic)
		m.wantSameConfigs(topic)
		if read := len(m.queen.read(topic)); read != counts[topic] || verified[topic].Records != int64(read) {
			t.Errorf("%s: franz-go read %d records and verify compared %d, want %d", topic, read, verified[topic].Records, counts[topic])
		}
		wantLines(t, "kcat's output for "+topic, m.queen.kcat(topic), m.kafka.kcat(topic))
	}

	consumer := compile(t, "streams", "GroupMember")
	got := consumeInGroup(consumer, m.queen, "kinds-java", "classic", -1, topics...)
	wantLines(t, "the Java consumer's output", got, consumeInGroup(consumer, m.kafka, "kinds-java", "classic", -1, topics...))
	if lag := m.queen.lag("kinds-java", topics...); lag != 0 || len(got) != total {
		t.Errorf("the Java consumer read %d records and has lag %d, want %d and 0", len(got), lag, total)
	}
	m.queen.commitAll("kinds-go", topics)

	m.run(0, "promote", "--quiet-period=0s")
	for _, topic := range topics {
		next := kgo.KeyStringRecord("next", "written on Queen")
		m.queen.write(topic, next)
		if next.Offset != m.kafka.extents(topic)[0].End {
			t.Errorf("%s continues at offset %d after the promotion, want the end of %+v", topic, next.Offset, m.kafka.extents(topic)[0])
		}
	}
}

func TestAnOpenTransactionIsCopiedOnceItCommits(t *testing.T) {
	t.Parallel()
	const topic = "open-txn"
	m := sharedMigration(t, topic)
	m.kafka.create(topic, 1)
	m.kafka.write(topic, numbered("before", 2)...)
	end := m.kafka.begin("a", topic, numbered("open", 2)...)
	m.kafka.write(topic, numbered("after", 1)...)

	if lag := m.run(0, "run", "--once")[topic].Lag; lag != 3 {
		t.Errorf("the lag is %d, want the 3 offsets from the open transaction on", lag)
	}
	wantLines(t, "the copy", m.queen.contents(topic), append(describe(m.kafka.read(topic)), fmt.Sprintf("%+v", []extent{{0, 2, 2}})))
	m.run(0, "verify")

	mirror := m.follow()
	end(kgo.TryCommit)
	m.kafka.settle(topic)
	m.awaitCopy(mirror, topic)
	m.wantSame(topic)
	if got, want := keys(m.queen.read(topic)), "before0 before1 open0 open1 after0"; got != want {
		t.Errorf("the copy has %s, want %s", got, want)
	}
}

// kcat reads a topic with librdkafka, which exits only when it has reached the end of each partition.
func (c *cluster) kcat(topic string) []string {
	c.t.Helper()
	out, err := exec.CommandContext(harness.Within(c.t, waitMax), "kcat", "-b", c.addr, "-C", "-t", topic, "-e", "-q", "-Z",
		"-X", "check.crcs=true", "-X", "fetch.wait.max.ms=20", "-f", `%p@%o %T %K %S %k %s %h\n`).CombinedOutput()
	if err != nil {
		c.t.Fatalf("kcat on %s: %v\n%s", topic, err, out)
	}
	return slices.Sorted(strings.Lines(string(out)))
}

// commitAll consumes topics in a franz-go group until it has no lag. franz-go commits the offset
// after the last record that it returned, so it must return markers, as on Kafka.
func (c *cluster) commitAll(group string, topics []string) {
	c.t.Helper()
	cl := c.client(kgo.ConsumerGroup(group), kgo.ConsumeTopics(topics...), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords())
	slow.NoError(c.t, "a lag of zero", func() error {
		cl.PollFetches(harness.Within(c.t, time.Second))
		check(c.t, cl.CommitUncommittedOffsets(c.t.Context()))
		if lag := c.lag(group, topics...); lag != 0 {
			return fmt.Errorf("the franz-go group has lag %d", lag)
		}
		return nil
	})
}
