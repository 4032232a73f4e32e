package enginetest

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"queenmq/queen/internal/logtest"
	"queenmq/queen/internal/record"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
)

// AnyPartition is an ownership filter that accepts every partition.
func AnyPartition(int64) bool { return true }

// Pair is a record's key and value; "" as value is a tombstone.
type Pair struct{ Key, Value string }

// KeyValue returns a Pair.
func KeyValue(key, value string) Pair { return Pair{key, value} }

// PairsBatch is a record batch of pairs in a codec.
func PairsBatch(t *testing.T, codec int8, pairs ...Pair) []byte {
	t.Helper()
	msgs := make([]*queentype.Message, len(pairs))
	for i, p := range pairs {
		msgs[i] = &queentype.Message{Key: []byte(p.Key), Value: []byte(p.Value)}
		if p.Value == "" {
			msgs[i].Value = nil
		}
	}
	data, entries := segment.AppendNative(nil, msgs, time.Now(), 1<<20)
	if len(entries) != 1 {
		t.Fatalf("%d batches, want 1", len(entries))
	}
	info, err := record.ParseHeader(data)
	if err != nil {
		t.Fatal(err)
	}
	data, _, err = record.Recompression{Codec: codec, Level: record.LevelDefault}.Apply(data, info, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// AppendPairs appends one uncompressed batch to partition 0.
func AppendPairs(t *testing.T, e *Broker, topic string, pairs ...Pair) {
	t.Helper()
	AppendBatch(t, e, At(topic, 0), PairsBatch(t, logtest.CodecNone, pairs...))
}

// CompactNow runs one compaction pass over all partitions.
func CompactNow(t testing.TB, e *Broker) {
	t.Helper()
	if err := e.Compactor.CompactOnce(t.Context(), AnyPartition); err != nil {
		t.Fatal(err)
	}
}

// TrimNow lets retention run, and deletes the finished jobs that lie behind unfinished ones.
func (e *Broker) TrimNow(ctx context.Context) error {
	e.Trimmer.Reset()
	return errors.Join(e.Retention.RetainOnce(ctx), e.Trimmer.TrimOnce(ctx), e.Trimmer.TrimOnce(ctx))
}

// Contents reads a partition from the database as a Kafka consumer would, and returns each
// record as "offset key=value".
func Contents(t *testing.T, e *Broker, topic string) []string {
	t.Helper()
	e.LogCache.InvalidateAll()
	var out []string
	for offset := int64(0); ; {
		a, err := e.Read(t.Context(), queentype.ReadRequest{
			Items:    []queentype.ReadItem{{Partition: At(topic, 0), Offset: offset, MaxBytes: 1 << 20, CurrentEpoch: -1, LastFetchedEpoch: -1}},
			MaxBytes: 1 << 20,
		})
		if err != nil || a[0].Err != nil {
			t.Fatalf("read at %d: %v, %v", offset, err, a[0].Err)
		}
		if offset == a[0].HighWatermark {
			return out
		}
		if len(a[0].Batches) == 0 {
			t.Fatalf("no batches at %d although the log ends at %d, so a consumer would be stuck", offset, a[0].HighWatermark)
		}
		for _, b := range a[0].Batches {
			base := int64(binary.BigEndian.Uint64(b))
			if err := record.Each(b, 1<<20, func(r record.Record) error {
				if o := base + int64(r.OffsetDelta); o >= offset {
					out = append(out, fmt.Sprintf("%d %s=%s", o, r.Key, r.Value))
				}
				return nil
			}); err != nil {
				t.Fatal(err)
			}
			offset = record.LastOffset(b) + 1
		}
	}
}

// WantContents fails the test unless Contents returns want.
func WantContents(t *testing.T, e *Broker, topic string, want ...string) {
	t.Helper()
	if got := Contents(t, e, topic); !slices.Equal(got, want) {
		t.Fatalf("the log holds %q, want %q", got, want)
	}
}

// ChoosesRetention reports whether a request to PostgreSQL, as storetest.Intercept shows it, is the
// query by which a round of retention chooses what to delete. It goes by the query's limits.
func ChoosesRetention(request []byte) bool {
	return bytes.Contains(request, binary.BigEndian.AppendUint32(nil, 900)) && bytes.Contains(request, binary.BigEndian.AppendUint32(nil, 500))
}
