//go:build long

package storage_test

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/delivery"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/logtest"
	"queenmq/queen/internal/reader"
	"queenmq/queen/internal/record"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

// A large gap takes few round trips, between segments or inside one, with or without
// AutoAck.
func TestPopSkipsCompactedGaps(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	enginetest.CompactedTopic(t, e, "t")
	many := make([]enginetest.Pair, 3000)
	for i := range many {
		many[i] = enginetest.KeyValue("a", strconv.Itoa(i))
	}
	enginetest.AppendPairs(t, e, "t", append([]enginetest.Pair{enginetest.KeyValue("first", "1")}, many...)...) // 0, then a hole
	for range 20 {
		enginetest.AppendPairs(t, e, "t", many[:100]...)
	}
	enginetest.AppendPairs(t, e, "t", append(many, enginetest.KeyValue("last", "1"))...) // a hole, then 8000 and 8001
	enginetest.AppendPairs(t, e, "t", enginetest.KeyValue("end", "1"))
	enginetest.CompactNow(t, e)
	enginetest.WantContents(t, e, "t", "0 first=1", "8000 a=2999", "8001 last=1", "8002 end=1")
	for _, auto := range []bool{false, true} {
		var got []int64
		for range 4 {
			p := enginetest.PopBatch(t, e, queentype.PopRequest{Queue: "t", Group: fmt.Sprint("g", auto), AutoAck: auto})
			if len(p.Messages) != 1 {
				t.Fatalf("%d messages after %v", len(p.Messages), got)
			}
			got = append(got, p.Messages[0].Offset)
			if !auto {
				a := e.Ack(t.Context(), []queentype.Ack{{TransactionID: p.Messages[0].TransactionID, PartitionID: p.PartitionID, LeaseID: p.LeaseID, Group: p.Group, Status: queentype.AckCompleted}})
				if a[0].Err != nil {
					t.Fatal(a[0].Err)
				}
			}
		}
		if !slices.Equal(got, []int64{0, 8000, 8001, 8002}) {
			t.Errorf("popped %v", got)
		}
	}
	// A gap between segments needs no claim. A gap inside a segment needs one.
	for _, c := range []struct{ committed, next, last int64 }{{1, 1, 3000}, {3001, 5001, 7999}} {
		if _, err := e.CommitOffsets(t.Context(), "h", e.Coordinator("h").Fence, []queentype.Cursor{{Partition: enginetest.At("t", 0), Offset: c.committed}}); err != nil {
			t.Fatal(err)
		}
		p := e.Catalog.Cached(queentype.QueueRef{Name: "t"}).Partition(0)
		claims, refused, err := e.DB.Claim(t.Context(), store.ClaimRequest{
			Group: "h", Partitions: []int64{p.ID}, Most: 1, Batch: 1, MaxBytes: 1, Lease: uuid.New(), LeaseFor: time.Hour,
		})
		if err != nil || len(claims) != 1 {
			t.Fatal(claims, refused, err)
		}
		msgs, holes, err := delivery.DecodeClaim(p, claims[0], reader.NewDecodeBudget(1<<20))
		if err != nil || len(msgs) != 0 || int64(len(holes)) != c.last-c.next+1 || holes[0] != c.next || holes[len(holes)-1] != c.last {
			t.Errorf("at %d: %d messages and %d holes, %v; want those of %d to %d", c.committed, len(msgs), len(holes), err, c.next, c.last)
		}
	}
}

// Compaction must not look like log truncation to clients. An epoch with no records left
// ends where the next epoch begins.
func TestEpochsOutliveTheirRecords(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	if _, err := storetest.Pool(t, db).Exec(t.Context(), `UPDATE cluster SET epoch = 9`); err != nil {
		t.Fatal(err)
	}
	e := enginetest.Open(t, storetest.Open(t, db))
	now := e.Cluster().Epoch
	if now < 9 {
		t.Fatalf("the epoch is %d, want at least 9", now)
	}
	enginetest.CompactedTopic(t, e, "t")
	enginetest.AppendPairs(t, e, "t", enginetest.KeyValue("stays", "1"))
	enginetest.AppendPairs(t, e, "t", enginetest.KeyValue("a", "2"))
	enginetest.AppendPairs(t, e, "t", enginetest.KeyValue("a", "3"))
	enginetest.AppendPairs(t, e, "t", enginetest.KeyValue("b", "1"))
	if _, err := storetest.Pool(t, db).Exec(t.Context(), `UPDATE log_segments SET leader_epoch = end_offset - 3 + $1`, now); err != nil {
		t.Fatal(err)
	}
	end := func(epoch int32) queentype.EpochEnd {
		t.Helper()
		a, err := e.EpochEnds(t.Context(), []queentype.EpochQuery{{Partition: enginetest.At("t", 0), CurrentEpoch: -1, Epoch: epoch}})
		if err != nil || a[0].Err != nil {
			t.Fatal(err, a[0].Err)
		}
		return a[0].End
	}
	want := map[int32]queentype.EpochEnd{}
	for epoch := now - 4; epoch <= now; epoch++ { // the first epoch predates the log
		want[epoch] = end(epoch)
	}
	enginetest.CompactNow(t, e)
	enginetest.WantContents(t, e, "t", "0 stays=1", "2 a=3", "3 b=1")
	for epoch, before := range want {
		if got := end(epoch); got.EndOffset < before.EndOffset {
			t.Errorf("epoch %d ended at %d and now ends at %d, which clients treat as truncation", epoch, before.EndOffset, got.EndOffset)
		}
		a, err := e.Read(t.Context(), queentype.ReadRequest{Items: []queentype.ReadItem{{Partition: enginetest.At("t", 0), Offset: 2, MaxBytes: 1, CurrentEpoch: -1, LastFetchedEpoch: epoch}}, MaxBytes: 1})
		diverged := a[0].Diverging != nil
		if err != nil || diverged && want[epoch].EndOffset >= 2 || !diverged && epoch == now-4 {
			t.Errorf("fetch at 2 with last epoch %d: diverging %+v, %v", epoch, a[0].Diverging, err)
		}
	}
}

func TestTimestampLookupsIgnoreCompactedRecords(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	enginetest.CompactedTopic(t, e, "t")
	now := time.Now().UnixMilli()
	for i, ms := range []int64{100, 900, 300, 500, 200} { // 900 is superseded
		key := []string{"a", "b", "b", "c", "d"}[i]
		b := enginetest.PairsBatch(t, logtest.CodecNone, enginetest.KeyValue(key, "1"))
		binary.BigEndian.PutUint64(b[record.BatchAtBaseTimestamp:], uint64(now+ms))
		binary.BigEndian.PutUint64(b[record.BatchAtMaxTimestamp:], uint64(now+ms))
		enginetest.AppendBatch(t, e, enginetest.At("t", 0), logtest.Seal(b))
	}
	newest := func(at int64) (int64, int64) {
		t.Helper()
		a, err := e.Offsets(t.Context(), []queentype.OffsetQuery{{Partition: queentype.PartitionRef{Queue: queentype.QueueRef{Name: "t"}}, Timestamp: at, CurrentEpoch: -1}})
		if err != nil {
			t.Fatal(err)
		}
		if a[0].Err != nil {
			t.Fatal(a[0].Err)
		}
		return a[0].Offset, a[0].Timestamp - now
	}
	if o, ms := newest(queentype.AtMaxTimestamp); o != 1 || ms != 900 {
		t.Fatalf("offset %d at %d, want 1 at 900", o, ms)
	}
	enginetest.CompactNow(t, e)
	// Corrupt the segments that the lookups must not need.
	if _, err := storetest.Pool(t, e.DB).Exec(t.Context(), `UPDATE log_segments SET data = 'not read' WHERE end_offset IN (0, 4)`); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ at, offset, ms int64 }{{queentype.AtMaxTimestamp, 3, 500}, {now + 400, 3, 500}, {now + 150, 2, 300}} {
		if o, ms := newest(c.at); o != c.offset || ms != c.ms {
			t.Errorf("at %d: offset %d at %d, want %d at %d", c.at, o, ms, c.offset, c.ms)
		}
	}
	if o, _ := newest(now + 600); o != -1 {
		t.Errorf("got offset %d for a time after all records", o)
	}
	// As in Kafka, records cannot be deleted from a topic that is only compacted.
	if got := e.Truncate(t.Context(), []queentype.Truncation{{Partition: enginetest.At("t", 0), Before: 2}})[0]; !errors.Is(got.Err, queentype.ErrPolicy) {
		t.Errorf("deleting records: %+v, want ErrPolicy", got)
	}
}

// Every broker invalidates its cache after a compaction. A small log would otherwise be
// served from memory forever.
func TestCompactionIsSeenThroughEveryBroker(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	a, b := enginetest.Open(t, db), enginetest.Open(t, storetest.Open(t, db))
	enginetest.CompactedTopic(t, a, "t")
	add := func(e *enginetest.Broker, value string) {
		t.Helper()
		enginetest.AppendPairs(t, e, "t", enginetest.KeyValue("a", value))
	}
	read := func(e *enginetest.Broker) int {
		t.Helper()
		return len(enginetest.FetchAll(t, e, "t", "0"))
	}
	none := func(int64) bool { return false }
	for i := range 3 {
		add(b, strconv.Itoa(i))
	}
	if err := b.Compactor.CompactOnce(t.Context(), none); err != nil {
		t.Fatal(err)
	}
	add(b, "in the tail")
	if n := read(b); n != 4 {
		t.Fatalf("%d records, want 4", n)
	}
	enginetest.CompactNow(t, a)
	if n := read(a); n != 2 {
		t.Errorf("the compacting broker reads %d records, want 2", n)
	}
	if err := b.Compactor.CompactOnce(t.Context(), none); err != nil {
		t.Fatal(err)
	}
	if n := read(b); n != 2 {
		t.Errorf("the other broker reads %d records, want 2", n)
	}
	// A round that finds no change keeps the cache.
	if err := b.Compactor.CompactOnce(t.Context(), none); err != nil {
		t.Fatal(err)
	}
	add(b, "again")
	if err := b.Compactor.CompactOnce(t.Context(), none); err != nil {
		t.Fatal(err)
	}
	if _, _, ok := b.LogCache.Segments(enginetest.Query[int64](t, db, `SELECT id FROM log_partitions`), b.DB.Incarnation().Epoch, 4, 1); !ok {
		t.Error("the cache was invalidated although nothing was compacted")
	}
}

// Retention by size uses the size after compaction.
func TestRetentionBySizeOfACompactedLog(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	enginetest.CompactedTopic(t, e, "t", func(o *queentype.QueueOptions) { o.CleanupDelete = true })
	enginetest.AppendPairs(t, e, "t", enginetest.KeyValue("z", "1"))
	for i := range 20 {
		enginetest.AppendPairs(t, e, "t", enginetest.KeyValue("a", strconv.Itoa(i%10)))
	}
	for _, key := range []string{"b", "c", "d"} {
		enginetest.AppendPairs(t, e, "t", enginetest.KeyValue(key, "1"))
	}
	enginetest.CompactNow(t, e)
	enginetest.WantContents(t, e, "t", "0 z=1", "20 a=9", "21 b=1", "22 c=1", "23 d=1")
	one := enginetest.Query[int64](t, e.DB, `SELECT max(size) FROM log_segments`)
	for _, c := range []struct{ keep, start int64 }{{4*one + 1, 0}, {4 * one, 1}, {one, 23}} {
		if _, err := e.Configure(t.Context(), "t", queentype.OptionsPatch{Merge: true, RetentionBytes: &c.keep}); err != nil {
			t.Fatal(err)
		}
		if err := e.Retention.RetainOnce(t.Context()); err != nil {
			t.Fatal(err)
		}
		if got := logStart(t, e, enginetest.At("t", 0)); got != c.start {
			t.Errorf("retaining %d bytes of 5 × %d: the log starts at %d, want %d", c.keep, one, got, c.start)
		}
	}
}
