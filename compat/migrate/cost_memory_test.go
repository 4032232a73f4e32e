//go:build clients && bench

package migrate

import (
	"encoding/binary"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/compat/internal/harness"
	"queenmq/compat/kafkanode"
)

// memoryMax is the most resident memory that the mirror may need, in bytes.
const memoryMax = 300e6

func TestMirrorMemory(t *testing.T) {
	megabytes, partitions := setting(t, "MIRROR_BACKLOG_MB", "10000"), setting(t, "MIRROR_PARTITIONS", "5000")
	const perTopic = 100
	// The mirror carries every byte, while Queen compresses the zeros, which saves disk space.
	zeros := func(value []byte, id uint64) { binary.BigEndian.PutUint64(value, id) }
	for _, b := range []backlog{
		{topics: 1, partitions: 12, megabytes: megabytes},
		{topics: max(1, partitions/perTopic), partitions: perTopic, megabytes: max(1, megabytes/10)},
	} {
		b.size, b.fill, b.codec = 1024, zeros, kgo.NoCompression()
		name := fmt.Sprintf("%g GB in %d partitions", float64(b.megabytes)/1000, b.topics*b.partitions)
		t.Run(name, func(t *testing.T) {
			needDisk(t, b.megabytes*5/4)
			cfg := kafkanode.AsShipped()
			cfg.StopTimeout = waitMax
			m := newMigration(t, startNode(t, cfg).Addr, startBroker(t), "backlog")
			topics := b.write(m.kafka, "backlog")
			mirror := m.follow()
			m.queen.awaitStored(mirror, b.records(), time.Second, topics...)
			_, peak := harness.Resident(t, mirror.cmd.Process.Pid)
			mirror.terminate()
			harness.Figure(t, "Peak RSS of the mirror, "+name, "%d MB", peak/1e6)
			if peak > memoryMax {
				harness.OverLimit(t, "the limit is %d MB", int(memoryMax/1e6))
			}
		})
	}
}
