//go:build clients

package migrate

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"queenmq/compat/kafkanode"
)

const (
	oldAuthorizer = "kafka.security.auth.SimpleAclAuthorizer"
	authorizer    = "kafka.security.authorizer.AclAuthorizer"
)

// Each version runs with ZooKeeper, one after the other, and has a broker of its own.
func TestOlderKafka(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, version string
		properties    map[string]string
	}{
		{"1.1.1", "1.1.1", map[string]string{"authorizer.class.name": oldAuthorizer}},
		{"2.7.2", "2.7.2", map[string]string{"authorizer.class.name": authorizer}},
		{"3.9.1", "3.9.1", map[string]string{"authorizer.class.name": authorizer}},
		{"3.9.1 without topic ids", "3.9.1", map[string]string{"authorizer.class.name": authorizer, "inter.broker.protocol.version": "2.7"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			cfg := nodeConfig()
			cfg.Version, cfg.Properties["super.users"] = c.version, "User:ANONYMOUS"
			maps.Copy(cfg.Properties, c.properties)
			node, queen := startNode(t, cfg), startBroker(t)
			for _, test := range []struct {
				name string
				run  func(*migration, string)
			}{
				{"untouched", createsNoOffsetsTopic}, // first: a group creates it
				{"kinds", copiesEveryKind},
				{"formats", readsOldFormats},
				{"ahead", acceptsWhatTheSourceAccepted},
				{"recreated", stopsAtARecreatedTopic},
				{"paused", stopsAtATopicRecreatedDuringARun},
				{"cleaned", resumesAfterCompaction},
				{"hollow", resumesAtAnEmptyBatch},
				{"acls", copiesACLs},
				{"regrown", func(m *migration, name string) { stopsAtARegrownLog(m, name, node) }},
				{"leaderless", func(m *migration, name string) { refusesWithoutACoordinator(m, name, node) }}, // last: it harms the node
			} {
				t.Run(test.name, func(t *testing.T) { test.run(newMigration(t, node.Addr, queen, test.name), test.name) })
			}
		})
	}
}

// commit stores a group's offset in partition 0, once the group has a coordinator.
func (c *cluster) commit(group, topic string, offset int64) {
	c.t.Helper()
	slow.NoError(c.t, "the commit", func() error {
		return c.admin.CommitAllOffsets(c.t.Context(), group, kadm.Offsets{topic: {0: {Topic: topic, At: offset, LeaderEpoch: -1}}})
	})
}

// recreate deletes a topic, and creates it again with other records.
func (c *cluster) recreate(topic string) {
	c.t.Helper()
	_, err := c.admin.DeleteTopic(c.t.Context(), topic)
	check(c.t, err)
	slow.NoError(c.t, "the topic is created again", func() error { // the deletion takes a while
		_, err := c.admin.CreateTopic(c.t.Context(), 1, 1, nil, topic)
		return err
	})
	*c = *connect(c.t, c.addr) // without the old topic in its metadata
	c.extents(topic)
	c.write(topic, numbered("new", 10)...) // so that a batch begins at the end of the copy
	c.write(topic, numbered("more", 15)...)
}

func createsNoOffsetsTopic(m *migration, topic string) {
	m.mirrorTen(topic)
	m.run(0, "promote", "--quiet-period=0s")
	topics, err := m.kafka.admin.ListTopicsWithInternal(m.t.Context())
	check(m.t, err)
	if topics.Has("__consumer_offsets") {
		m.t.Error("the mirror has created __consumer_offsets on the source")
	}
}

// Each command after the first resumes, and so compares the end of each kind of log.
func copiesEveryKind(m *migration, prefix string) {
	var topics []string
	// The other fixtures need zstd, or check the batches that a newer Kafka makes.
	for _, name := range []string{"nulls", "compacted-txn", "empty", "emptied", "txn-interleaved", "txn-ends-aborted", "txn-only-aborted", "txn-start-in-middle"} {
		topic := prefix + "-" + name
		topics = append(topics, topic)
		fixtures[name](m.kafka, topic)
		m.kafka.settle(topic)
	}
	m.kafka.commit(prefix, prefix+"-nulls", 1)
	m.copyOnce()
	m.run(0, "check")
	m.run(0, "verify")
	m.run(0, "promote", "--quiet-period=0s")
	m.wantSame(topics...)
	wantLines(m.t, "the group", m.queen.commits(prefix), m.kafka.commits(prefix))
}

func readsOldFormats(m *migration, prefix string) {
	var topics []string
	for _, format := range []string{"0.9.0", "0.10.2"} {
		for _, codec := range []string{"uncompressed", "gzip", "snappy", "lz4"} {
			topic := prefix + "-" + format + "-" + codec
			topics = append(topics, topic)
			m.kafka.create(topic, 1, "message.format.version="+format, "compression.type="+codec)
		}
	}
	producer := m.kafka.client(kgo.DisableIdempotentWrite(), kgo.MaxVersions(kversion.V1_1_0()))
	for _, keys := range []string{"a", "b"} {
		for _, topic := range topics {
			m.kafka.produce(producer, topic, numbered(keys, 3)...)
		}
		m.copyOnce()
	}
	m.run(0, "verify")
	for _, topic := range topics {
		if got, want := keys(m.queen.read(topic)), "a0 a1 a2 b0 b1 b2"; got != want {
			m.t.Errorf("the copy of %s has %s, want %s", topic, got, want)
		}
	}
}

func acceptsWhatTheSourceAccepted(m *migration, topic string) {
	ahead := func() *kgo.Record { return &kgo.Record{Timestamp: time.Now().Add(2 * time.Hour)} }
	m.kafka.create(topic, 1)
	m.kafka.create(topic+"-limited", 1, "message.timestamp.difference.max.ms=60000")
	m.kafka.write(topic, ahead())
	m.run(0, "promote", "--quiet-period=0s")
	m.queen.write(topic, ahead())
	configs := m.queen.configs(topic + "-limited")
	if after, before := configs["message.timestamp.after.max.ms"], configs["message.timestamp.before.max.ms"]; after != "60000" || before != "60000" {
		m.t.Errorf("timestamps may be %s ms ahead and %s ms behind, want 60000", after, before)
	}
}

func stopsAtARecreatedTopic(m *migration, topic string) {
	m.mirrorTen(topic)
	m.kafka.recreate(topic)
	m.wantConflict(topic, "created again")
}

// The mirror is frozen, so it sees neither the deletion nor a shorter log.
func stopsAtATopicRecreatedDuringARun(m *migration, topic string) {
	m.kafka.create(topic, 1)
	mirror := m.follow()
	for _, keys := range []string{"a", "b"} {
		m.kafka.write(topic, numbered(keys, 5)...)
		m.awaitCopy(mirror, topic)
	}
	before := m.queen.contents(topic)
	check(m.t, mirror.cmd.Process.Signal(syscall.SIGSTOP))
	m.kafka.recreate(topic)
	check(m.t, mirror.cmd.Process.Signal(syscall.SIGCONT))
	mirror.until(func() error {
		if !strings.Contains(mirror.output(), "has stopped") && m.queen.extents(topic)[0].End == 10 {
			return errors.New("the topic has not stopped")
		}
		return nil
	})
	wantLines(m.t, "the copy", m.queen.contents(topic), before)
}

func resumesAfterCompaction(m *migration, topic string) {
	m.mirrorTen(topic, compactAtOnce...)
	m.kafka.write(topic, numbered("k", 10)...)
	m.kafka.awaitCleaner(topic, keys(numbered("k", 10)))
	m.run(0, "promote", "--quiet-period=0s")
	m.run(0, "verify")
}

// The cleaner keeps the first producer's batch without its record, alone in its segment.
func resumesAtAnEmptyBatch(m *migration, topic string) {
	record := func(key string) *kgo.Record { return &kgo.Record{Key: []byte(key), Value: make([]byte, 600)} }
	producer := func() *kgo.Client { return m.kafka.client(kgo.ProducerBatchCompression(kgo.NoCompression())) }
	m.kafka.create(topic, 1, "cleanup.policy=compact", "segment.bytes=1000", "min.cleanable.dirty.ratio=0.01")
	m.kafka.produce(producer(), topic, record("k"))
	m.copyOnce()
	second := producer()
	m.kafka.produce(second, topic, record("k"))
	m.kafka.produce(second, topic, record("x"))
	slow.NoError(m.t, "the records on the source", func() error {
		if got := keys(m.kafka.read(topic)); got != "k x" {
			return fmt.Errorf("the source has %s, want k x", got)
		}
		return nil
	})
	m.copyOnce()
	m.run(0, "verify")
}

func copiesACLs(m *migration, topic string) {
	m.kafka.create(topic, 1)
	acl := kadm.NewACLs().Topics(topic).Allow("User:ann").AllowHosts("*").Operations(kadm.OpRead).ResourcePatternType(kadm.ACLPatternLiteral)
	created, err := m.kafka.admin.CreateACLs(m.t.Context(), acl)
	check(m.t, err)
	check(m.t, created[0].Err)
	m.run(0, "run", "--once", "--acls")
	described, err := m.queen.admin.DescribeACLs(m.t.Context(), acl)
	check(m.t, err)
	if len(described[0].Described) != 1 {
		m.t.Errorf("Queen has the ACLs %+v, want that of the source", described)
	}
}

func stopsAtARegrownLog(m *migration, topic string, node *kafkanode.Node) {
	m.mirrorTen(topic)
	m.kafka.write(topic, numbered("second", 10)...)
	m.copyOnce()
	check(m.t, node.Restart(m.t.Context(), func(logDir string) {
		editSegment(m.t, logDir, topic+"-0", func(first, _ []byte) []byte { return first })
	}))
	m.kafka.extents(topic)
	m.kafka.write(topic, numbered("other", 10)...)
	m.kafka.write(topic, numbered("more", 10)...)
	m.wantConflict(topic, "truncated and written again")
}

// The node restarts with a second log directory that has failed, and that held the offsets topic.
func refusesWithoutACoordinator(m *migration, topic string, node *kafkanode.Node) {
	m.mirrorTen(topic)
	m.kafka.commit(topic, topic, 3)
	check(m.t, node.Restart(m.t.Context(), func(logDir string) {
		failed := logDir + "-failed"
		check(m.t, os.WriteFile(failed, nil, 0o600))
		for n := range 4 {
			check(m.t, os.RemoveAll(fmt.Sprint(logDir, "/__consumer_offsets-", n)))
		}
		properties, err := os.OpenFile(logDir+"/../server.properties", os.O_APPEND|os.O_WRONLY, 0)
		check(m.t, err)
		_, err = fmt.Fprintf(properties, "log.dirs=%s,%s\n", logDir, failed)
		check(m.t, cmp.Or(err, properties.Close()))
	}))
	slow.NoError(m.t, "a partition without a leader", func() error {
		meta, err := m.kafka.admin.Metadata(m.t.Context(), "__consumer_offsets")
		if !slices.ContainsFunc(meta.Topics["__consumer_offsets"].Partitions.Sorted(), func(p kadm.PartitionDetail) bool { return p.Leader < 0 }) {
			return cmp.Or(err, errors.New("all partitions of __consumer_offsets have a leader"))
		}
		return nil
	})
	if got := m.run(1, "promote", "--quiet-period=0s")[topic]; got.State != "refused" || !strings.Contains(got.Error, "of __consumer_offsets has no leader") {
		m.t.Errorf("%s is %s with the error %q, want refused for the lack of a leader", topic, got.State, got.Error)
	}
}
