//go:build long

package write_test

import (
	"encoding/binary"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/record"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/objects"
)

func TestKafkaReadersReachTheEndAcrossGaps(t *testing.T) {
	t.Parallel()
	for mode, rows := range map[string]string{
		queentype.StorageDatabase: "4000 100000 8589934595 17179869188",
		queentype.StorageTiered:   "4000* 100000* 8589934595* 17179869188*",
		queentype.StorageDirect:   "4000* 100000* 8589934595* 17179869188*",
	} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			files, err := objects.Open("file://" + t.TempDir())
			if err != nil {
				t.Fatal(err)
			}
			m := openMirror(t, func(c *queen.Config) {
				c.ObjectStore, c.DefaultStorage, c.DirectBytesMin, c.LocalRetention = files, mode, 1, time.Minute
			})
			m.storeGaps(time.Hour)
			if mode != queentype.StorageDirect {
				m.Merge()
			}
			m.Want(m.Rows(), rows)
			m.Want(m.offsets(), gappy)
			for _, committed := range []bool{false, true} {
				var bases []int64
				for next := int64(0); next < gappyEnd; {
					got, err := m.Read(t.Context(), queentype.ReadRequest{ReadCommitted: committed, MaxBytes: 1, Items: []queentype.ReadItem{
						{Partition: enginetest.At("t", 0), Offset: next, MaxBytes: 1, CurrentEpoch: -1, LastFetchedEpoch: -1},
					}})
					m.Must(err, got[0].Err)
					m.Want([]int64{got[0].HighWatermark, got[0].LastStable}, []int64{gappyEnd, gappyEnd})
					b := got[0].Batches[0]
					bases, next = append(bases, int64(binary.BigEndian.Uint64(b))), record.LastOffset(b)+1
					info, err := record.ParseHeader(b)
					m.Must(err)
					m.Want([]any{record.ValidCRC(b), info.ProducerID < 0}, []any{true, next < gappyEnd})
					got[0].Release()
				}
				m.Want(bases, []int64{3, 4000, 100_000, far + 1, gappyEnd - 1})
			}
		})
	}
}

func TestTheLogStartFollowsTheSource(t *testing.T) {
	t.Parallel()
	m := openMirror(t)
	empty := item(0, 7)
	empty.LogStart = 7
	m.store(empty)
	m.Want([]any{m.log(), m.Rows()}, []any{store.MirrorPartition{LogStart: 7, End: 7, SourceEpoch: -1}, ""})

	inside := item(7, 9, m.batch(0, 5, 6, 7, 8))
	m.is(m.send(inside).Err, queentype.ErrInvalidRequest) // nothing would hide 5 and 6
	inside = item(7, 9, m.batch(0, 5, 6, 7, 8))
	inside.LogStart, inside.SourceEpoch = 7, 4
	m.store(inside)
	m.Want(m.offsets(), []int64{7, 8})
	var popped []int64
	for _, msg := range enginetest.PopBatch(t, m.Broker, queentype.PopRequest{Queue: "t", Batch: 9}).Messages {
		popped = append(popped, msg.Offset)
	}
	m.Want(popped, []int64{7, 8})

	overlap := item(9, 11, m.batch(0, 8, 9, 10))
	overlap.LogStart = 9
	m.is(m.send(overlap).Err, queentype.ErrInvalidRequest)

	raised := item(9, 9)
	raised.LogStart = 9
	m.store(raised)
	m.store(item(9, 9)) // the start never falls
	m.Must(m.Retention.RetainOnce(t.Context()))
	m.Want([]any{m.log(), m.Rows()}, []any{store.MirrorPartition{LogStart: 9, End: 9, SourceEpoch: 4}, ""})
	m.promote()
	m.Want(enginetest.AppendBatch(t, m.Broker, enginetest.At("t", 0), enginetest.KafkaBatch(t, 1)).BaseOffset, 9)
}

func TestInvalidImportsStoreNothing(t *testing.T) {
	t.Parallel()
	m := openMirror(t)
	m.store(item(0, 2, m.batch(0, 0, 1)))
	damaged, other := m.batch(0, 3), item(2, 3, m.batch(0, 2))
	damaged[len(damaged)-2] ^= 1
	other.Source.TopicID = "another"
	for _, c := range []struct {
		queentype.ImportItem
		want error
	}{
		{item(2, 4, m.batch(0, 2), damaged), queentype.ErrCorruptBatch},
		{item(2, 4, m.batch(0, 2), m.batch(0, 3)[:62]), queentype.ErrCorruptBatch},
		{item(2, 4, m.batch(0, 3), m.batch(0, 2)), queentype.ErrInvalidRequest},
		{item(2, 4, m.batch(0, 2, 3), m.batch(0, 3)), queentype.ErrInvalidRequest},
		{item(2, 4, m.batch(0, 3, 4)), queentype.ErrInvalidRequest},
		{item(2, 4, m.batch(0, 1<<63-1)), queentype.ErrInvalidRequest},
		{item(2, 1<<62), queentype.ErrInvalidRequest},
		{item(2, far, m.batch(0, 2, 1<<30)), queentype.ErrTooLarge},
		{other, queentype.ErrMirrorConflict},
	} {
		m.is(m.send(c.ImportItem).Err, c.want)
	}
	m.is(enginetest.ErrorOf(m.Import(t.Context(), []queentype.ImportItem{item(2, 3), item(3, 4)})), queentype.ErrInvalidRequest)
	m.Want([]any{m.offsets(), m.log().End}, []any{[]int64{0, 1}, 2})
}

func TestTwoMirrorsStoreEachRecordOnce(t *testing.T) {
	t.Parallel()
	m := openMirror(t)
	const end = 60
	var stored atomic.Int64
	var wg sync.WaitGroup
	for _, b := range []mirrored{m, m.second(), m.second()} {
		wg.Go(func() {
			for next := int64(0); next < end; {
				got, err := b.Import(t.Context(), []queentype.ImportItem{item(next, next+2, m.batch(0, next, next+1))})
				if err != nil || got[0].Err != nil || got[0].End <= next {
					t.Error(got, err)
					return
				}
				next = got[0].End
				if got[0].Status == store.ImportStored {
					stored.Add(2)
				}
			}
		})
	}
	wg.Wait()
	m.Want([]any{stored.Load(), len(m.offsets())}, []any{end, end})
}

func TestAnImportWhoseResponseIsLostIsNotStoredTwice(t *testing.T) {
	t.Parallel()
	proxy, db := enginetest.OpenThroughProxy(t)
	m := mirrored{enginetest.OpenStoredLog(t, db)}
	enginetest.CreateTopic(t, m.Broker, "t", 1)
	m.Must(m.begin("t"))
	proxy.Lose("v7654321")
	it := func() queentype.ImportItem { return item(0, 7654322, m.batch(0, 7654321)) }
	m.is(enginetest.ErrorOf(m.Import(t.Context(), []queentype.ImportItem{it()})), queentype.ErrOutcomeUnknown)
	again := m.send(it())
	m.Want([]any{again.Status, again.End}, []any{store.ImportMoved, 7654322})
	m.Want(m.offsets(), []int64{7654321})
}

func TestRetentionGoesByRecordTimeAndWaitsForThePromotion(t *testing.T) {
	t.Parallel()
	m := openMirror(t)
	const day = 24 * time.Hour
	m.configure(queentype.OptionsPatch{RetentionMs: new((7 * day).Milliseconds())})
	m.store(item(0, 1, m.batch(30*day, 0)))
	m.store(item(1, 3)) // a marker without a time must not make the later records new
	m.store(item(3, far+3, m.batch(9*day, 3), m.batch(6*day, far), m.batch(20*day, far+1), m.batch(-day, far+2)))
	m.Want(m.Rows(), "0 2 3 8589934593 8589934594")
	m.Want(m.Count("log_segments WHERE created_at > now()"), 0)
	m.Must(m.Retention.RetainOnce(t.Context()))
	m.Want(m.offsets(), []int64{0, 3, far, far + 1, far + 2})

	at := time.Now().Add(-8 * day)
	found, err := m.Offsets(t.Context(), []queentype.OffsetQuery{{Partition: enginetest.At("t", 0), Timestamp: at.UnixMilli(), CurrentEpoch: -1}})
	m.Must(err, found[0].Err)
	m.Want(found[0].Offset, far)
	m.Want(enginetest.PopBatch(t, m.Broker, queentype.PopRequest{Queue: "t", From: at}).Messages[0].Offset, far)

	m.promote()
	m.Must(m.Retention.RetainOnce(t.Context()))
	m.Want(m.offsets(), []int64{far, far + 1, far + 2})
	m.configure(queentype.OptionsPatch{RetentionBytes: new(int64(1))})
	m.Must(m.Retention.RetainOnce(t.Context()))
	m.Want(m.offsets(), []int64{far + 2})
}

func TestCompactionAndMergingWorkAcrossGaps(t *testing.T) {
	t.Parallel()
	m := openMirror(t)
	m.configure(queentype.OptionsPatch{CleanupCompact: new(true), CompactionLagMaxMs: new(int64(1)), TombstoneRetentionMs: new(int64(0))})
	m.storeGaps(time.Hour)
	for i := range int64(20) {
		m.store(item(gappyEnd+2*i, gappyEnd+2*i+2, m.batch(time.Hour, gappyEnd+2*i)))
	}
	enginetest.CompactNow(t, m.Broker)
	want := []int64{4, 100_000, gappyEnd + 30, gappyEnd + 32, gappyEnd + 34, gappyEnd + 36, gappyEnd + 38}
	m.Want(m.offsets(), want)
	before := m.Count("log_segments")
	m.Merge()
	m.Want(m.Count("log_segments") < before, true)
	m.Want(m.offsets(), want)
	m.Want(m.Count("log_segments WHERE end_offset = 17179869228"), 1) // the closing marker stays
}

// Compaction can remove all batches between two others, and a pop then completes each of their offsets.
func TestGapsInsideBatchesEndARow(t *testing.T) {
	t.Parallel()
	m := openMirror(t)
	m.store(item(0, 20_003, m.batch(0, 0, 1999), m.batch(0, 2000, 3999), m.batch(0, 4000, 5999), m.batch(0, 6000, 20_000), m.batch(0, 20_001, 20_002)))
	m.Want(m.Rows(), "3999 5999 20000 20002")
}

func TestDeduplicationWorksAfterThePromotion(t *testing.T) {
	t.Parallel()
	m := openMirror(t)
	m.configure(queentype.OptionsPatch{DedupWindowSeconds: new(3600)})
	m.storeGaps(0)
	m.promote()
	first := enginetest.PushOne(t, m.Broker, "t", "a")
	m.Want([]any{first.Status, first.Offset}, []any{queentype.Queued, gappyEnd})
	ctx, cancel := enginetest.ContextWithTimeout()
	defer cancel()
	for other := m.second(); other.DedupCache.Stats().Hashes == 0; {
		again := enginetest.PushOne(t, other.Broker, "t", "a")
		m.Want([]any{again.Status, again.Offset, other.DedupCache.Stats().ReadFailures, ctx.Err()}, []any{queentype.Duplicate, gappyEnd, 0, nil})
	}
}
