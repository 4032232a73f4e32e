//go:build clients

package migrate

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// forOneNode holds what the manual's configuration needs for a test: one replica, and short waits.
const forOneNode = `
replication.factor=1
checkpoints.topic.replication.factor=1
heartbeats.topic.replication.factor=1
offset-syncs.topic.replication.factor=1
config.storage.replication.factor=1
offset.storage.replication.factor=1
status.storage.replication.factor=1
emit.checkpoints.interval.seconds=1
sync.group.offsets.interval.seconds=1
`

func TestTheManualsWayBackCopiesToKafka(t *testing.T) {
	t.Parallel()
	const topic, group, position = "orders", "billing", 250
	queen, kafka := connect(t, startBroker(t).Kafka), connect(t, startNode(t, nodeConfig()).Addr)
	queen.create(topic, 1, "retention.ms=86400000", "queen.storage=database")
	queen.begin("", topic, numbered("aborted", 10)...)(kgo.TryAbort)
	queen.begin("", topic, numbered("committed", 300)...)(kgo.TryCommit)
	check(t, queen.admin.CommitAllOffsets(t.Context(), group, kadm.Offsets{topic: {0: {Topic: topic, At: position, LeaderEpoch: -1}}}))

	page, err := os.ReadFile("../../docs/migrate-from-kafka.md")
	check(t, err)
	block := regexp.MustCompile("(?s)## The way back.*?```properties\n(.*?)```").FindSubmatch(page)
	if block == nil {
		t.Fatal("the manual has no properties under The way back")
	}
	properties := string(block[1]) + forOneNode + fmt.Sprintf("queen.bootstrap.servers=%s\nkafka.bootstrap.servers=%s\n", queen.addr, kafka.addr)
	file := filepath.Join(t.TempDir(), "mm2.properties")
	check(t, os.WriteFile(file, []byte(properties), 0o600))
	maker := startConnect(t, []string{"-XX:TieredStopAtLevel=1", "-Xmx512m"}, "mirror.MirrorMaker", file)

	var translated kadm.OffsetResponse
	want := queen.read(topic)
	maker.until(func() error {
		committed, err := kafka.admin.FetchOffsets(t.Context(), group)
		var found bool
		translated, found = committed.Lookup(topic, 0)
		if !found || kafka.extents(topic)[0].End < int64(len(want)) {
			return fmt.Errorf("Kafka lacks records or the group: %v, %w", committed, err)
		}
		return nil
	})
	got := kafka.read(topic)
	wantLines(t, "the list of keys on Kafka", strings.Fields(keys(got)), strings.Fields(keys(want)))
	if consumed := position - want[0].Offset; translated.At > consumed {
		t.Errorf("the group has consumed %d records, and continues on Kafka after %d", consumed, translated.At)
	}
	if got := kafka.configs(topic)["retention.ms"]; got != "86400000" {
		t.Errorf("the topic has retention.ms=%s on Kafka", got)
	}
}
