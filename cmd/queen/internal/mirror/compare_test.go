package mirror

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestEveryFieldIsCompared(t *testing.T) {
	t.Parallel()
	record := func() *kgo.Record {
		return &kgo.Record{Key: []byte{}, Value: []byte("v"), Timestamp: t0, Headers: []kgo.RecordHeader{{Key: "a"}, {Key: "b"}}}
	}
	if got := difference(record(), record()); got != "" {
		t.Errorf("equal records: %s", got)
	}
	for want, change := range map[string]func(*kgo.Record){
		"key differs: 0 bytes on the source, null": func(r *kgo.Record) { r.Key = nil },
		"value differs in byte 1 of 1":             func(r *kgo.Record) { r.Value[0]++ },
		"timestamp differs":                        func(r *kgo.Record) { r.Timestamp = t0.Add(time.Millisecond) },
		"timestamp type differs":                   func(r *kgo.Record) { r.Attrs = kgo.NewRecordAttrs(kgo.RecordAttrsOpts{TimestampType: 1}) },
		"headers differ":                           func(r *kgo.Record) { r.Headers[1].Value = []byte{} },
		"the headers differ":                       func(r *kgo.Record) { r.Headers[0].Key, r.Headers[1].Key = "b", "a" },
		"2 on the source, 1 on Q":                  func(r *kgo.Record) { r.Headers = r.Headers[:1] },
	} {
		changed := record()
		change(changed)
		if !strings.Contains(difference(record(), changed), want) {
			t.Errorf("got %q, want %q", difference(record(), changed), want)
		}
	}
}

func TestOnlyAnExpiredTombstoneMayBeMissing(t *testing.T) {
	t.Parallel()
	for age, wantMissing := range map[time.Duration]bool{time.Minute: true, 2 * time.Hour: false} {
		c := newComparison(rules{compacted: true, tombstoneRetention: time.Hour}, t0)
		c.add(&kgo.Record{Offset: 3, Key: []byte("k"), Timestamp: t0.Add(-age)}, nil)
		// A record that Queen never got cannot have replaced the tombstone there.
		c.explainBeyond(&kgo.Record{Offset: 9, Key: []byte("k")}, onSource)
		if got := c.firstUnexplained(); (got != nil) != wantMissing {
			t.Errorf("a tombstone of %s ago: got %+v, want a difference: %t", age, got, wantMissing)
		}
	}
}

func TestComparisonLeavesTooManyKeysToAnotherPass(t *testing.T) {
	t.Parallel()
	c := newComparison(rules{compacted: true}, t0)
	for offset := range int64(unexplainedMax + 10) {
		c.add(nil, &kgo.Record{Offset: offset, Key: fmt.Append(nil, offset), Value: []byte{}})
	}
	c.add(&kgo.Record{Offset: 1e9, Key: []byte("0")}, &kgo.Record{Offset: 1e9, Key: []byte("0")})
	if first := c.firstUnexplained(); c.resume != unexplainedMax || len(c.waiting) != unexplainedMax-1 || first.Offset != 1 || c.equal != 0 {
		t.Errorf("resumes at %d with %d keys, %d equal records and %+v", c.resume, len(c.waiting), c.equal, first)
	}
}
