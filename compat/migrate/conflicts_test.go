//go:build clients

package migrate

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/compat/internal/harness"
)

// state describes everything about a topic that a conflict must leave alone.
func (c *cluster) state(topic string) []string {
	c.t.Helper()
	return append(c.contents(topic), fmt.Sprint(c.configs(topic)))
}

// wantConflict runs the mirror and a forced promotion. Both must report the conflict of a topic and
// leave the topic as it is on Queen, while another topic is copied.
func (m *migration) wantConflict(topic, message string) {
	m.t.Helper()
	before, other := m.queen.state(topic), topic+"-other"
	m.kafka.create(other, 1)
	m.kafka.write(other, numbered("k", 5)...)
	for _, command := range [][]string{{"run", "--once"}, {"promote", "--force"}} {
		results := m.run(1, command[0], command[1:]...)
		if got := results[topic]; got.State != "stopped" || !strings.Contains(got.Error, message) {
			m.t.Errorf("%s: %s is %s with the error %q, want stopped with %q", command, topic, got.State, got.Error, message)
		}
		if err := results[other].Error; err != "" {
			m.t.Errorf("%s: %s has the error %q", command, other, err)
		}
		wantLines(m.t, topic+" after "+command[0], m.queen.state(topic), before)
		m.wantSame(other)
	}
}

// mirrorTen creates a topic with ten records and copies it.
func (m *migration) mirrorTen(topic string, configs ...string) {
	m.t.Helper()
	m.kafka.create(topic, 1, configs...)
	m.kafka.write(topic, numbered("k", 10)...)
	m.copyOnce()
}

func TestATopicWithOtherDataIsLeftAlone(t *testing.T) {
	t.Parallel()
	const topic = "taken"
	m := sharedMigration(t, topic)
	m.queen.create(topic, 1)
	m.queen.write(topic, numbered("here", 3)...)
	m.kafka.create(topic, 2, "retention.ms=3600000")
	m.kafka.write(topic, numbered("there", 10)...)
	m.wantConflict(topic, "exists here with other data")
}

func TestARecreatedTopicStops(t *testing.T) {
	t.Parallel()
	const topic = "recreated"
	m := sharedMigration(t, topic)
	m.mirrorTen(topic)
	_, err := m.kafka.admin.DeleteTopic(t.Context(), topic)
	check(t, err)
	m.kafka = connect(t, m.kafka.addr) // without the old topic in its metadata
	m.kafka.create(topic, 2, "retention.ms=3600000")
	m.kafka.write(topic, numbered("new", 20)...)
	m.wantConflict(topic, "deleted and created again")
}

func TestADeletedTopicStopsARunningMirrorOnlyForThatTopic(t *testing.T) {
	t.Parallel()
	const topic, other = "deleted", "deleted-other"
	m := sharedMigration(t, topic)
	m.mirrorTen(topic)
	m.kafka.create(other, 1)
	before, mirror := m.queen.state(topic), m.follow()
	m.awaitCopy(mirror, other)
	_, err := m.kafka.admin.DeleteTopic(t.Context(), topic)
	check(t, err)
	mirror.await(".*topic deleted has stopped: the topic was deleted on the source.*")

	_, err = m.kafka.admin.CreatePartitions(t.Context(), 1, other)
	check(t, err)
	slow.NoError(t, "the added partition", func() error {
		if len(m.kafka.extents(other)) < 2 {
			return errors.New("the added partition has no leader")
		}
		return nil
	})
	m.kafka.write(other, spread(2, numbered("k", 10))...)
	m.awaitCopy(mirror, other)
	m.wantSame(other)
	wantLines(t, "the copy", m.queen.state(topic), before)
}

func TestAnotherClusterIsRefused(t *testing.T) {
	t.Parallel()
	const topic = "moved"
	sharedMigration(t, topic).mirrorTen(topic)
	cfg := nodeConfig()
	cfg.ClusterID = "YW5vdGhlci1jbHVzdGVyMQ"
	m := newMigration(t, startNode(t, cfg).Addr, harness.Shared(t), topic)
	m.kafka.create(topic, 1)
	m.kafka.write(topic, numbered("elsewhere", 20)...)
	m.wantConflict(topic, "cluster id changed")
}

func TestDeletingUncopiedRecordsStopsATopic(t *testing.T) {
	t.Parallel()
	const topic = "overtaken"
	m := sharedMigration(t, topic)
	m.mirrorTen(topic)
	m.kafka.write(topic, numbered("later", 10)...)
	m.kafka.deleteBefore(topic, 15)
	m.wantConflict(topic, "the source deleted offsets 10 to 14 of partition 0")

	m.run(0, "run", "--once", "--accept-missing", topic)
	m.wantSame(topic)
}

func TestRetentionThatOvertakesTheMirrorStopsATopic(t *testing.T) {
	t.Parallel()
	const topic = "expired"
	m := sharedMigration(t, topic)
	m.mirrorTen(topic)
	m.kafka.write(topic, numbered("later", 10)...)
	// Restoring the retention keeps Queen from expiring its own copy.
	for _, op := range []kadm.IncrementalOp{kadm.SetConfig, kadm.DeleteConfig} {
		altered, err := m.kafka.admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Op: op, Name: "retention.ms", Value: new("1")}}, topic)
		check(t, err)
		check(t, altered[0].Err)
		slow.NoError(t, "the changed retention", func() error {
			start, short := m.kafka.extents(topic)[0].Start, m.kafka.configs(topic)["retention.ms"] == "1"
			if start < 20 || short != (op == kadm.SetConfig) {
				return fmt.Errorf("the log starts at %d, and retention.ms is 1: %t", start, short)
			}
			return nil
		})
	}
	m.wantConflict(topic, "the source deleted offsets 10 to 19 of partition 0")
}

func TestAMissedTombstoneStopsATopic(t *testing.T) {
	t.Parallel()
	const topic = "tombstone"
	m := sharedMigration(t, topic)
	m.mirrorTen(topic, append([]string{"delete.retention.ms=1"}, compactAtOnce...)...)
	m.kafka.write(topic, &kgo.Record{Key: []byte("k0")})
	m.kafka.awaitCleaner(topic, "k1 k2 k3 k4 k5 k6 k7 k8 k9")
	m.wantConflict(topic, "tombstones may be missing")
}

// wantRefusal checks that a promotion is refused for a topic, which stays read-only, and not for another.
func (m *migration) wantRefusal(topic, message string) {
	m.t.Helper()
	other := topic + "-other"
	m.kafka.create(other, 1)
	results := m.run(1, "promote")
	if got := results[topic]; got.State != "refused" || !strings.Contains(got.Error, message) {
		m.t.Errorf("%s is %s with the error %q, want refused with %q", topic, got.State, got.Error, message)
	}
	m.queen.write(other, numbered("k", 1)...)
	cl := m.queen.client(kgo.RecordRetries(1))
	var refusal error
	cl.Produce(m.t.Context(), &kgo.Record{Topic: topic}, func(_ *kgo.Record, err error) { refusal = err })
	check(m.t, cl.Flush(harness.Within(m.t, waitMax)))
	if !errors.Is(refusal, kerr.PolicyViolation) {
		m.t.Errorf("a write to %s got %v, want POLICY_VIOLATION", topic, refusal)
	}
}

func TestPromotionWaitsUntilTheSourceStopsGrowing(t *testing.T) {
	t.Parallel()
	const topic = "growing"
	m := sharedMigration(t, topic)
	m.mirrorTen(topic)
	ctx, stop := context.WithCancel(t.Context())
	cl, stopped := m.kafka.client(), make(chan error, 1)
	go func() {
		var err error
		for tick := time.Tick(20 * time.Millisecond); err == nil && ctx.Err() == nil; <-tick {
			cl.Produce(t.Context(), &kgo.Record{Topic: topic, Value: []byte("more")}, nil)
			err = cl.Flush(t.Context())
		}
		stopped <- err
	}()
	m.wantRefusal(topic, "the source still grows")
	stop()
	check(t, <-stopped)
	m.run(0, "promote", "--quiet-period=1s")
	m.wantSame(topic)
}

func TestPromotionWaitsForAnOpenTransaction(t *testing.T) {
	t.Parallel()
	const topic = "undecided"
	m := sharedMigration(t, topic)
	m.mirrorTen(topic)
	end := m.kafka.begin("a", topic, numbered("open", 3)...)
	m.wantRefusal(topic, "open transaction in partition 0 from offset 10")
	end(kgo.TryCommit)
	m.kafka.settle(topic)
	m.run(0, "promote", "--quiet-period=1s")
	m.wantSame(topic)
}
