//go:build long

package storage_test

import (
	"fmt"
	"testing"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func openMerging(t *testing.T, messages int, change ...func(*queen.Config)) enginetest.StoredLog {
	t.Helper()
	l := enginetest.OpenStoredLog(t, storetest.Isolated(t), change...)
	for i := range messages {
		enginetest.PushOne(t, l.Broker, "q", fmt.Sprint("id-", i))
	}
	return l
}

func pop(l enginetest.StoredLog, r queentype.PopRequest) (p queentype.Popped, offsets []int64) {
	r.Queue = "q"
	p = enginetest.PopBatch(l.T, l.Broker, r)
	for _, m := range p.Messages {
		offsets = append(offsets, m.Offset)
	}
	return p, offsets
}

func TestDelayEndsInsideAMergedSegment(t *testing.T) {
	t.Parallel()
	l := openMerging(t, 4)
	l.Exec(`UPDATE log_segments SET created_at = now() - CASE WHEN end_offset < 2 THEN interval '130 minutes' ELSE '105 minutes' END`)
	l.Must(enginetest.ErrorOf(l.Configure(t.Context(), "q", queentype.OptionsPatch{DelaySeconds: new(7200)})))
	l.Merge()
	l.Want(l.Rows(), "3")
	p, offsets := pop(l, queentype.PopRequest{Batch: 9})
	l.Want(offsets, "[0 1]")
	enginetest.AckAll(t, l.Broker, p, queentype.AckCompleted)
	_, offsets = pop(l, queentype.PopRequest{Batch: 9})
	l.Want(offsets, "[]")
}

func TestMergeBoundaries(t *testing.T) {
	t.Parallel()
	l := openMerging(t, 10)
	l.Age()
	l.Exec(`UPDATE log_segments SET leader_epoch = 0 WHERE end_offset < 2;
		INSERT INTO log_compactions SELECT id, 4, 0, 0 FROM log_partitions;
		UPDATE queues SET retention_ms = 10000;
		UPDATE log_segments SET created_at = created_at + interval '2 seconds' WHERE end_offset >= 6;
		UPDATE log_segments SET created_at = now() + interval '1 hour' WHERE end_offset >= 8`)
	l.Merge()
	l.Want(l.Rows(), "1 3 5 7 8 9")
	l.Want(l.Count("log_merges WHERE next_offset = 8"), 1)
	l.Exec(`UPDATE queues SET deleted_at = now()`)
	l.Must(l.Retention.RetainOnce(t.Context()))
	l.Want(l.Count("log_merges"), 0)
}

func TestStaleMergeChangesNothing(t *testing.T) {
	t.Parallel()
	l := openMerging(t, 3)
	rows, err := l.DB.ScanRows(t.Context(), l.Messages()[0].PartitionID, 0, 1<<20, 3)
	l.Must(err)
	m, err := segment.Merge(rows, false)
	l.Must(err)
	wantMerged := func(want bool, after string) {
		if done, err := l.DB.MergeSegments(t.Context(), m); err != nil || done != want {
			t.Fatalf("after %s: %v, %v", after, done, err)
		}
	}
	for _, toggle := range []string{
		`log_segments SET header = set_byte(header, 55, get_byte(header, 55) # 1) WHERE end_offset = 1`,
		`log_segments SET leader_epoch = leader_epoch # 1 WHERE end_offset = 1`,
		`log_partitions SET start_offset = start_offset # 1`,
		`log_txns SET open_from = CASE WHEN open_from IS NULL THEN 2 END`,
		`queues SET cleanup_compact = NOT cleanup_compact`,
	} {
		l.Exec("UPDATE " + toggle)
		wantMerged(false, toggle)
		l.Exec("UPDATE " + toggle)
	}
	wantMerged(true, "no change")
	wantMerged(false, "the same merge")
	l.Want(len(l.Messages()), 3)
}

func TestUnreadableSegmentIsKept(t *testing.T) {
	t.Parallel()
	l := openMerging(t, 5)
	l.Age()
	l.Exec(`UPDATE log_segments SET header = set_byte(header, 0, 200) WHERE end_offset = 2`)
	l.Merge()
	l.Want(l.Rows(), "1 2 4")
}

func TestDeadLettersFromBeforeAndAfterAMerge(t *testing.T) {
	t.Parallel()
	l := openMerging(t, 3)
	p, _ := pop(l, queentype.PopRequest{Batch: 3})
	p.Messages = p.Messages[2:]
	enginetest.AckAll(t, l.Broker, p, queentype.AckDead)
	l.Age()
	l.Merge()
	l.Want(l.Rows(), "2")
	p, _ = pop(l, queentype.PopRequest{Group: "other", Batch: 3})
	enginetest.AckAll(t, l.Broker, p, queentype.AckDead)
	l.DeleteBefore(3)
	l.Want(l.DeadIDs(), "[id-2 id-0 id-1 id-2]")
	l.Want(l.Count("dead_segments"), 2)
}
