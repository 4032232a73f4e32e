//go:build long

package storage_test

import (
	"errors"
	"fmt"
	"strconv"
	"testing"
	"time"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/maintenance"
	"queenmq/queen/internal/record"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

func TestCompactionKeepsLatestRecordsAndTheirOffsets(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	for codec, name := range record.CodecNames {
		t.Run(name, func(t *testing.T) {
			enginetest.CompactedTopic(t, e, name)
			add := func(pairs ...enginetest.Pair) {
				enginetest.AppendBatch(t, e, enginetest.At(name, 0), enginetest.PairsBatch(t, int8(codec), pairs...))
			}
			add(enginetest.KeyValue("a", "1"), enginetest.KeyValue("b", "1"), enginetest.KeyValue("a", "2"))
			add(enginetest.KeyValue("a", "3"))
			add(enginetest.KeyValue("c", "1"), enginetest.KeyValue("a", "4"), enginetest.KeyValue("d", "1"))
			add(enginetest.KeyValue("b", "2"), enginetest.KeyValue("d", "2")) // the newest segment supersedes nothing yet
			before := enginetest.FetchAll(t, e, name, "0")
			enginetest.CompactNow(t, e)
			enginetest.WantContents(t, e, name, "1 b=1", "4 c=1", "5 a=4", "6 d=1", "7 b=2", "8 d=2")
			for _, m := range enginetest.FetchAll(t, e, name, "0") {
				was := before[m.Offset]
				if m.ID != was.ID || !m.CreatedAt.Equal(was.CreatedAt) || !m.Timestamp.Equal(was.Timestamp) {
					t.Errorf("%+v was %+v", m, was)
				}
			}
			add(enginetest.KeyValue("e", "1"))
			enginetest.CompactNow(t, e)
			enginetest.WantContents(t, e, name, "4 c=1", "5 a=4", "7 b=2", "8 d=2", "9 e=1")
			partition := before[0].PartitionID
			if n := enginetest.Query[int](t, e.DB, `SELECT count(*) FROM log_segments WHERE partition_id = $1`, partition); n != 3 {
				t.Errorf("%d segments, want 3 after deleting the empty ones", n)
			}
			if n := enginetest.Query[int](t, e.DB, `SELECT count(*) FROM log_txns WHERE partition_id = $1`, partition); n != 5 {
				t.Errorf("%d id index rows, want all 5", n)
			}
		})
	}
}

func TestCompactionRespectsLagAndDirtyRatio(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	all := []string{"0 a=1", "1 a=2", "2 b=1"}
	write := func(topic string) {
		enginetest.AppendPairs(t, e, topic, enginetest.KeyValue("a", "1"))
		enginetest.AppendPairs(t, e, topic, enginetest.KeyValue("a", "2"))
		enginetest.AppendPairs(t, e, topic, enginetest.KeyValue("b", "1"))
	}
	enginetest.CompactedTopic(t, e, "young", func(o *queentype.QueueOptions) { o.CompactionLagMinMs = 60_000 })
	write("young")
	enginetest.CompactNow(t, e)
	enginetest.WantContents(t, e, "young", all...)
	storetest.NewClock(t, e.DB).Advance(61 * time.Second)
	enginetest.CompactNow(t, e)
	enginetest.WantContents(t, e, "young", all[1:]...)

	enginetest.CompactedTopic(t, e, "never", func(o *queentype.QueueOptions) { o.DirtyRatioMin = 1 })
	write("never")
	enginetest.CompactNow(t, e)
	enginetest.WantContents(t, e, "never", all...)
	// The maximum lag overrides the ratio, and also applies to the last segment.
	lag := int64(60_000)
	if _, err := e.Configure(t.Context(), "never", queentype.OptionsPatch{Merge: true, CompactionLagMaxMs: &lag}); err != nil {
		t.Fatal(err)
	}
	enginetest.CompactNow(t, e)
	enginetest.WantContents(t, e, "never", all...)
	storetest.NewClock(t, e.DB).Advance(61 * time.Second)
	enginetest.CompactNow(t, e)
	enginetest.WantContents(t, e, "never", all[1:]...)
}

// Several passes give the same result as one.
func TestCompactionOfMoreKeysThanFit(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t), func(c *queen.Config) { c.CompactKeysMax = 7 })
	enginetest.CompactedTopic(t, e, "t")
	for i := range 60 {
		enginetest.AppendPairs(t, e, "t", enginetest.KeyValue(strconv.Itoa(i%20), strconv.Itoa(i)), enginetest.KeyValue("x", strconv.Itoa(i)))
	}
	enginetest.CompactNow(t, e)
	got := enginetest.Contents(t, e, "t")
	if len(got) != 23 { // 20 keys and x, and the last segment's two
		t.Fatalf("%d records: %q", len(got), got)
	}
	for i, s := range got[:20] {
		n := 39 + i
		if want := fmt.Sprintf("%d %d=%d", 2*n, n%20, n); s != want {
			t.Fatalf("record %d is %q, want %q", i, s, want)
		}
	}
}

// Records without a key predate the policy, and nothing can supersede them.
func TestCompactionLeavesRecordsWithoutKey(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	enginetest.CreateTopic(t, e, "t", 1)
	noKey, _ := segment.AppendNative(nil, []*queentype.Message{{Value: []byte("1")}, {Value: []byte("2")}}, time.Now(), 1<<20)
	enginetest.AppendBatch(t, e, enginetest.At("t", 0), noKey)
	yes, no, ratio := true, false, 0.0
	if _, err := e.Configure(t.Context(), "t", queentype.OptionsPatch{Merge: true, CleanupCompact: &yes, CleanupDelete: &no, DirtyRatioMin: &ratio, Configs: map[string]*string{"segment.bytes": new("14")}}); err != nil {
		t.Fatal(err)
	}
	enginetest.AppendPairs(t, e, "t", enginetest.KeyValue("a", "1"), enginetest.KeyValue("a", "2"))
	enginetest.AppendPairs(t, e, "t", enginetest.KeyValue("b", "1"))
	enginetest.CompactNow(t, e)
	enginetest.WantContents(t, e, "t", "0 =1", "1 =2", "3 a=2", "4 b=1")
}

// An abandoned call may run after later calls. It must replace only unchanged segments.
func TestALateCompactionChangesNothing(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	enginetest.CompactedTopic(t, e, "t")
	enginetest.AppendPairs(t, e, "t", enginetest.KeyValue("a", "1"), enginetest.KeyValue("b", "1"), enginetest.KeyValue("c", "1"))
	enginetest.AppendPairs(t, e, "t", enginetest.KeyValue("a", "2"))
	enginetest.AppendPairs(t, e, "t", enginetest.KeyValue("b", "2"))
	enginetest.AppendPairs(t, e, "t", enginetest.KeyValue("z", "1"))
	p, err := e.Catalog.Partition(t.Context(), enginetest.At("t", 0))
	if err != nil {
		t.Fatal(err)
	}
	rows, _, err := e.DB.ScanWithAborted(t.Context(), p.ID, 0, 1<<20, 10)
	if err != nil {
		t.Fatal(err)
	}
	// The edit of another broker that had only seen the second segment.
	latest := maintenance.NewLatestKeys(10)
	latest.Add([]byte("a"), 3)
	out, err := maintenance.NewCompaction(latest, time.Now(), 0).Segment(rows[0], false)
	if err != nil || out.Records != 2 {
		t.Fatalf("%+v, %v; want two records left", out, err)
	}
	enginetest.CompactNow(t, e)
	want := []string{"2 c=1", "3 a=2", "4 b=2", "5 z=1"}
	enginetest.WantContents(t, e, "t", want...)
	late := []store.CompactedSegment{out.CompactedSegment}
	if n, err := e.DB.CompactSegments(t.Context(), p.ID, late); n != 0 || err != nil {
		t.Errorf("a late call replaced %d segments, %v", n, err)
	}
	enginetest.WantContents(t, e, "t", want...)
	// Edits after a stale edit are skipped too, because a tombstone's retention must not
	// start before all lower offsets are compacted.
	rows, _, err = e.DB.ScanWithAborted(t.Context(), p.ID, 1, 1<<20, 10)
	if err != nil {
		t.Fatal(err)
	}
	late = append(late, store.CompactedSegment{End: rows[1].End, Was: rows[1].Header})
	if n, err := e.DB.CompactSegments(t.Context(), p.ID, late); n != 0 || err != nil {
		t.Errorf("replaced %d segments, %v", n, err)
	}
	last := rows[len(rows)-1]
	if n, err := e.DB.CompactSegments(t.Context(), p.ID, []store.CompactedSegment{{End: last.End, Was: last.Header}}); n != 0 || err != nil {
		t.Errorf("the last row was removed: %d, %v", n, err)
	}
	enginetest.WantContents(t, e, "t", want...)
	yes, no := true, false
	if _, err := e.Configure(t.Context(), "t", queentype.OptionsPatch{Merge: true, CleanupCompact: &no, CleanupDelete: &yes}); err != nil {
		t.Fatal(err)
	}
	if _, err := e.DB.CompactSegments(t.Context(), p.ID, late); err == nil {
		t.Error("compaction succeeded after the policy was removed")
	}
}

func TestKeylessRecordsAreRejectedByIndex(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	enginetest.CompactedTopic(t, e, "t", func(o *queentype.QueueOptions) { o.LogAppendTime = true })
	batch, _ := segment.AppendNative(nil, []*queentype.Message{{Key: []byte("a")}, {Value: []byte("1")}, {Key: []byte(""), Value: []byte("2")}, {Value: []byte("3")}}, time.Now(), 1<<20)
	_, err := e.Append(t.Context(), []queentype.AppendItem{{Partition: enginetest.At("t", 0), Batch: batch}})[0].Result(t.Context())
	var refused *queentype.RecordErrors
	if !errors.As(err, &refused) || !errors.Is(err, queentype.ErrInvalidRecord) {
		t.Fatalf("%v, want ErrInvalidRecord with its records", err)
	}
	if len(refused.Records) != 2 || refused.Records[0].Index != 1 || refused.Records[1].Index != 3 {
		t.Errorf("%+v, want records 1 and 3", refused.Records)
	}
	enginetest.WantContents(t, e, "t")
}
