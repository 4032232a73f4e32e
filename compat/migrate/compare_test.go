//go:build clients

package migrate

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/compat/internal/harness"
)

// read returns the committed records of a topic, by partition and offset. It uses franz-go's
// consumer, and no code of the mirror. It fails unless the consumer reaches each stable offset.
func (c *cluster) read(topic string) []*kgo.Record {
	c.t.Helper()
	extents := c.extents(topic)
	unfinished := make(map[int32]bool)
	for p, e := range extents {
		if e.Start < e.Stable {
			unfinished[int32(p)] = true
		}
	}
	cl := c.client(kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords())
	defer cl.Close()
	ctx := harness.Within(c.t, waitMax)
	partitions := make([][]*kgo.Record, len(extents))
	for len(unfinished) > 0 {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			c.t.Fatalf("reading %s from %s: %v; unfinished partitions: %v of %+v", topic, c.addr, err, unfinished, extents)
		}
		for r := range fetches.RecordsAll() {
			if r.Offset+1 >= extents[r.Partition].Stable {
				delete(unfinished, r.Partition)
			}
			if !r.Attrs.IsControl() {
				partitions[r.Partition] = append(partitions[r.Partition], r)
			}
		}
	}
	return slices.Concat(partitions...)
}

// describe returns a line for each record, with everything that a copy must keep.
func describe(records []*kgo.Record) (lines []string) {
	quote := func(b []byte) string {
		if b == nil {
			return "null"
		}
		return fmt.Sprintf("%q", b)
	}
	for _, r := range records {
		line := fmt.Sprintf("%d@%d time=%d type=%d codec=%d key=%s value=%s", r.Partition, r.Offset,
			r.Timestamp.UnixMilli(), r.Attrs.TimestampType(), r.Attrs.CompressionType(), quote(r.Key), quote(r.Value))
		for _, h := range r.Headers {
			line += fmt.Sprintf(" %q:%s", h.Key, quote(h.Value))
		}
		lines = append(lines, line)
	}
	return lines
}

// keys returns the keys of records, separated by spaces.
func keys(records []*kgo.Record) string {
	var all []string
	for _, r := range records {
		all = append(all, string(r.Key))
	}
	return strings.Join(all, " ")
}

// contents describes a topic's offsets and records.
func (c *cluster) contents(topic string) []string {
	c.t.Helper()
	return append(describe(c.read(topic)), fmt.Sprintf("%+v", c.extents(topic)))
}

// wantLines reports the first difference between two lists.
func wantLines(t *testing.T, subject string, got, want []string) {
	t.Helper()
	if slices.Equal(got, want) {
		return
	}
	i := 0
	for i < min(len(got), len(want)) && got[i] == want[i] {
		i++
	}
	t.Errorf("%s has %d lines, want %d; line %d is\n%.300q, want\n%.300q", subject, len(got), len(want), i, got[i:min(i+1, len(got))], want[i:min(i+1, len(want))])
}

// wantSame compares the records, log starts and log ends of both sides.
func (m *migration) wantSame(topics ...string) {
	m.t.Helper()
	for _, topic := range topics {
		wantLines(m.t, "the copy of "+topic, m.queen.contents(topic), m.kafka.contents(topic))
	}
}

// wantSameConfigs compares the configs that both sides know.
func (m *migration) wantSameConfigs(topic string) {
	m.t.Helper()
	source, copied := m.kafka.configs(topic), m.queen.configs(topic)
	for _, name := range []string{"cleanup.policy", "retention.ms", "message.timestamp.type"} {
		if copied[name] == "" {
			m.t.Errorf("the copy of %s has no %s", topic, name)
		}
	}
	for name, want := range source {
		if got, known := copied[name]; known && got != want {
			m.t.Errorf("the copy of %s has %s=%s, want %s", topic, name, got, want)
		}
	}
}
