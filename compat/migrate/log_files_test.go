//go:build clients

package migrate

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"queenmq/compat/internal/harness"
)

// farOffset is above 2^32.
const farOffset = 5_000_000_000

// Some states of a source arise only from a disaster or after years. This test makes them by editing
// Kafka's log files while the node is stopped. Its cases share that restart.
func TestEditedLogFiles(t *testing.T) {
	t.Parallel()
	node := startNode(t, nodeConfig())
	on := func(t *testing.T, prefix string) *migration {
		return newMigration(t, node.Addr, harness.Shared(t), prefix)
	}
	m := on(t, "edited-")
	for _, topic := range []string{"edited-altered", "edited-cut", "edited-rewritten", "edited-far"} {
		m.kafka.create(topic, 2)
		m.kafka.write(topic, numbered("first", 10)...)
		m.kafka.write(topic, numbered("second", 10)...)
	}
	m.run(0, "run", "--once", "--exclude-topics=edited-far")
	m.run(0, "verify", "--exclude-topics=edited-far")

	check(t, node.Restart(t.Context(), func(logDir string) {
		editSegment(t, logDir, "edited-altered-0", func(first, second []byte) []byte {
			return slices.Concat(first, withChecksum(bytes.Replace(second, []byte("value of second3"), []byte("VALUE of second3"), 1)))
		})
		for _, partition := range []string{"edited-cut-0", "edited-rewritten-0"} {
			editSegment(t, logDir, partition, func(first, _ []byte) []byte { return first })
		}
		// Partition 0 gets a gap after its records, and partition 1 a log start.
		for _, partition := range []string{"edited-far-0", "edited-far-1"} {
			check(t, os.WriteFile(segmentFile(logDir, partition, farOffset), nil, 0o600))
		}
		check(t, os.Remove(segmentFile(logDir, "edited-far-1", 0)))
	}))

	t.Run("verify finds one altered record", func(t *testing.T) {
		const topic = "edited-altered"
		m := on(t, topic)
		m.kafka.extents(topic)
		if got := m.run(1, "verify")[topic].Differences; len(got) != 1 || got[0].Partition != 0 || got[0].Offset != 13 {
			t.Errorf("the differences are %+v, want offset 13 of partition 0", got)
		}
	})
	t.Run("a truncated log stops", func(t *testing.T) {
		const topic = "edited-cut"
		on(t, topic).wantConflict(topic, "partition 0 ends at offset 10 there, and the copy at 20")
	})
	t.Run("a log that was truncated and has grown again stops", func(t *testing.T) {
		const topic = "edited-rewritten"
		m := on(t, topic)
		m.kafka.write(topic, numbered("other", 10)...) // so that a batch begins at the end of the copy
		m.kafka.write(topic, numbered("more", 10)...)
		m.wantConflict(topic, "offsets 10 to 19 of partition 0 hold other records")
	})
	t.Run("offsets above 2^32 are kept", func(t *testing.T) {
		const topic = "edited-far"
		m := on(t, topic)
		m.kafka.write(topic, spread(2, numbered("far", 10))...)
		if got, want := m.kafka.extents(topic), []extent{{0, farOffset + 5, farOffset + 5}, {farOffset, farOffset + 5, farOffset + 5}}; !slices.Equal(got, want) {
			t.Fatalf("the source has offsets %+v, want %+v", got, want)
		}
		m.copyOnce()
		m.wantSame(topic)
		wantLines(t, "kcat's output", m.queen.kcat(topic), m.kafka.kcat(topic))
		m.run(0, "verify")
		m.queen.commitAll(topic, []string{topic})
	})
}

func segmentFile(logDir, partition string, baseOffset int64) string {
	return filepath.Join(logDir, partition, fmt.Sprintf("%020d.log", baseOffset))
}

// editSegment rewrites a segment of two batches. It removes the indexes and producer snapshots,
// which Kafka then builds again.
func editSegment(t *testing.T, logDir, partition string, edit func(first, second []byte) []byte) {
	t.Helper()
	path := segmentFile(logDir, partition, 0)
	data, err := os.ReadFile(path)
	check(t, err)
	size := batchPrefix + binary.BigEndian.Uint32(data[batchPrefix-4:])
	check(t, os.WriteFile(path, edit(data[:size], data[size:]), 0o600))
	for _, pattern := range []string{"*index", "*.snapshot"} {
		derived, err := filepath.Glob(filepath.Join(logDir, partition, pattern))
		check(t, err)
		for _, file := range derived {
			check(t, os.Remove(file))
		}
	}
}

// withChecksum corrects the CRC of a batch.
func withChecksum(batch []byte) []byte {
	const crcAt = 17
	binary.BigEndian.PutUint32(batch[crcAt:], crc32.Checksum(batch[crcAt+4:], crc32.MakeTable(crc32.Castagnoli)))
	return batch
}
