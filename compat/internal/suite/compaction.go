package suite

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var compactionCases = []Case{
	{"compaction/latest-value-of-a-key-stays", compactsKeys},
	{"compaction/refuses-records-without-key", refusesKeyless},
	{"compaction/nobody-deletes-records", noDeleteRecords},
}

// Keyed returns a batch built from key and value pairs. The value "" stands for null.
func Keyed(kv ...string) Batch {
	b := Values()
	b.Timestamp = time.Now().UnixMilli() // Kafka rolls segments by record timestamp
	for i := 0; i < len(kv); i += 2 {
		r := kmsg.Record{Key: []byte(kv[i]), Value: []byte(kv[i+1])}
		if kv[i+1] == "" {
			r.Value = nil
		}
		b.Records = append(b.Records, r)
	}
	return b
}

// compacting creates a topic that the broker compacts as early as possible.
func (t *T) compacting() Topic {
	return t.createTopic(t.name("compat"), 1, map[string]*string{
		"cleanup.policy": kmsg.StringPtr("compact"), "min.cleanable.dirty.ratio": kmsg.StringPtr("0.01"),
		"segment.ms": kmsg.StringPtr("100"), "delete.retention.ms": kmsg.StringPtr("100"),
	})
}

// compactsKeys checks that compaction removes superseded records and expired tombstones, with no
// trigger other than Produce requests. The remaining records keep their offsets. At all times, a
// consumer that reads from the start finds the latest value of every key.
func compactsKeys(ctx context.Context, t *T) {
	tp := t.compacting()
	w := t.DialTo(t.leader(tp.Name, 0))
	v := t.Max(kmsg.Produce, Newest)
	gzip := kgo.GzipCompression()
	for i, b := range []Batch{
		Keyed("a", "1", "b", "1", "gone", "1"), // offsets 0-2
		Keyed("a", "2"),                        // 3
		Keyed("b", "2", "c", "1"),              // 4-5
		Keyed("gone", ""),                      // 6
		Keyed("a", "3"),                        // 7
	} {
		if i%2 == 0 {
			b.Codec = &gzip
		}
		t.WantCode("produce", w.Produce(tp, v, -1, Part{0, b.Encode()})[0].ErrorCode, 0)
	}
	want := []string{"4 b=2", "5 c=1", "7 a=3"}
	start := time.Now()
	for n := 0; ; n++ {
		// Kafka does not compact the active segment, so keep producing until it rolls.
		t.WantCode("produce", w.Produce(tp, v, -1, Part{0, Keyed("filler", fmt.Sprint(n)).Encode()})[0].ErrorCode, 0)
		got := t.ReadAll(ctx, tp)
		latest := make(map[string]string)
		kept := []string{}
		for _, r := range got {
			if string(r.Key) == "filler" {
				continue
			}
			kept = append(kept, fmt.Sprintf("%d %s=%s", r.Offset, r.Key, r.Value))
			latest[string(r.Key)] = string(r.Value)
			if r.Value == nil {
				delete(latest, string(r.Key))
			}
		}
		if latest["a"] != "3" || latest["b"] != "2" || latest["c"] != "1" || len(latest) != 3 {
			t.Fatalf("a reader finds %v in %v", latest, kept)
		}
		if slices.Equal(kept, want) {
			break
		}
		if !t.Pause(300 * time.Millisecond) {
			t.Fatalf("not compacted after %s: %v", time.Since(start).Round(time.Second), kept)
		}
	}
	t.Notef("compacted in %s", time.Since(start).Round(time.Second))
	starts, err := t.Admin().ListStartOffsets(ctx, tp.Name)
	t.Must(err, "list start offsets")
	if o, _ := starts.Lookup(tp.Name, 0); o.Offset != 0 {
		t.Errorf("the log starts at %d, want 0 still", o.Offset)
	}
	// A fetch at a removed offset returns the next remaining records.
	f := w.Fetch(tp, t.Max(kmsg.Fetch, Newest), FetchSpec{MaxBytes: 1 << 20, Offset: 1}, 0)
	if f.ErrorCode != 0 || len(f.RecordBatches) == 0 {
		t.Errorf("a fetch at 1: code %d and %d bytes", f.ErrorCode, len(f.RecordBatches))
	}
}

// ReadAll reads partition 0 from offset 0 to its current end.
func (t *T) ReadAll(ctx context.Context, tp Topic) []*kgo.Record {
	end := t.endOffset(tp.Name, 0)
	cl, err := t.newClient(kgo.FetchMaxWait(100*time.Millisecond),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{tp.Name: {0: kgo.NewOffset().At(0)}}))
	t.Must(err, "new client")
	defer cl.Close()
	var got []*kgo.Record
	for len(got) == 0 || got[len(got)-1].Offset < end-1 {
		fs := cl.PollFetches(ctx)
		t.Must(fs.Err(), "consume")
		got = append(got, fs.Records()...)
	}
	return got
}

// refusesKeyless checks that a compacted topic rejects a whole batch if a record has no key. From
// Produce v8, the response lists the offending records.
func refusesKeyless(_ context.Context, t *T) {
	tp := t.compacting()
	w := t.DialTo(t.leader(tp.Name, 0))
	b := Keyed("a", "1", "b", "2", "c", "3", "", "4")
	b.Records[1].Key, b.Records[2].Key = nil, nil // the empty key of the last record is valid
	offered, _ := t.offers(kmsg.Produce)
	for v := max(offered.Min, 3); v <= t.Max(kmsg.Produce, Newest); v++ {
		got := w.Produce(tp, v, -1, Part{0, b.Encode()})[0]
		t.WantCode(fmt.Sprintf("v%d", v), got.ErrorCode, kerr.InvalidRecord.Code)
		var named []int32
		for _, r := range got.ErrorRecords {
			named = append(named, r.RelativeOffset)
		}
		if v >= 8 && (!slices.Equal(named, []int32{1, 2}) || got.ErrorMessage == nil) {
			t.Errorf("v%d: record errors name %v, want 1 and 2; the message is %v", v, named, got.ErrorMessage)
		}
	}
	t.WantStored(tp, 0, 0)
	t.WantCode("with keys", w.Produce(tp, t.Max(kmsg.Produce, Newest), -1, Part{0, Keyed("a", "1", "", "2").Encode()})[0].ErrorCode, 0)
	t.WantStored(tp, 0, 2)
}

func noDeleteRecords(_ context.Context, t *T) {
	tp := t.compacting()
	w := t.DialTo(t.leader(tp.Name, 0))
	t.WantCode("produce", w.Produce(tp, t.Max(kmsg.Produce, Newest), -1, Part{0, Keyed("a", "1").Encode()})[0].ErrorCode, 0)
	got := w.DeleteRecords(tp.Name, t.Max(kmsg.DeleteRecords, Newest), 0, 1)
	t.WantCode("delete records of a compacted topic", got.ErrorCode, kerr.PolicyViolation.Code)
}
