//go:build long

package consume_test

import (
	"fmt"
	"testing"
	"time"

	"queenmq/queen/queentype"
)

func TestPurgeCancelsReplays(t *testing.T) {
	t.Parallel()
	runCases(t, map[string]func(topic){
		"every state": purgeReplaysInEveryState, "share": purgeShareReplays, "partial": purgeSomeReplays,
		"by time": purgeReplaysByTime, "rest of the lease": purgeKeepsTheRestOfALease, "many": purgeManyReplays,
	})
}

// purge adds a truncation without effect, so that the request takes the path for many partitions.
func (q topic) purge(partition int32, before int64, at time.Time) {
	q.T.Helper()
	q.Must(q.Truncate(q.T.Context(), []queentype.Truncation{{Partition: q.at(partition), Before: before, Time: at}, {Partition: q.at(1 - partition)}})[0].Err)
}

// wantPending compares both the lag and the depth of the unordered group.
func (q topic) wantPending(n int) {
	q.T.Helper()
	depth, _, err := q.Depth(q.T.Context(), q.name, &q.name, 0, 0)
	q.Must(err)
	q.Want([]any{q.lag()[1], depth[0].Pending}, []any{n, n})
}

// replayRejected pushes messages, dead-letters them and gives them back to the group.
func (q topic) replayRejected(letters string) {
	q.push("0", letters)
	q.Must(q.settle(q.take(len(letters)), letters, queentype.AckDead), q.replay())
}

func purgeReplaysInEveryState(q topic) {
	q.options(queentype.OptionsPatch{RetryDelayMs: new(hourMs)})
	q.replayRejected("abcd")
	p := q.pop(3, "a1 b1 c1")
	q.Must(q.settle(p, "b", queentype.AckFailed), q.settle(p, "c", queentype.AckRetry))
	q.wantPending(4) // leased, delayed, returned and waiting

	q.elsewhere().purge(0, queentype.ToLogEnd, time.Time{})
	const all = "[0:a:0:why 1:b:0:why 2:c:0:why 3:d:0:why]"
	q.Want([]any{q.letters(), q.lag(), q.rows("share_ranges"), q.rows("share_retries")}, "["+all+" [unordered 0 0] 0 0]")
	q.wantPending(0)
	for _, status := range []queentype.AckStatus{queentype.AckRetry, queentype.AckDead, queentype.AckCompleted} {
		q.wantErr(q.settle(p, "a", status), queentype.ErrLeaseLost)
	}
	q.advance(24 * time.Hour)
	q.expire()
	q.pop(9, "")
	q.elsewhere().pop(9, "")
	q.Want(q.letters(), all)

	q.Must(q.replay(), q.settle(q.pop(9, "a1 b1 c1 d1"), "abcd", queentype.AckCompleted))
	q.Want(q.stored(), "[0 0]")
}

func purgeShareReplays(q topic) {
	q.produce(3)
	q.Want(q.fetch("m", 9), "0-2x1 b2")
	q.Must(q.ack("m", acks(0, 2, queentype.ShareReject)), q.replay())
	q.Want(q.fetch("m", 1), "0-0x1 b2")
	q.elsewhere().trim(2)
	q.Want([]any{len(q.letters()), q.position()}, "[2 [2 1]]")
	q.wantErr(q.ack("m", acks(0, 0, queentype.ShareRelease)), queentype.ErrRecordState)
	q.Want(q.fetch("m", 9), "2-2x1 b2")
	q.trim(queentype.ToLogEnd)
	q.expire()
	q.Want([]any{q.fetch("m", 9), len(q.letters()), q.position()}, "[ 3 [3 0]]")
}

// Retention has emptied the log, so no purge moves its start.
func purgeSomeReplays(q topic) {
	q.options(queentype.OptionsPatch{DeleteCompleted: new(true)})
	q.push("0", "abc")
	q.Must(q.settle(q.take(3), "abc", queentype.AckDead))
	q.Want(q.logStart(), 3)
	q.Must(q.replay())
	q.Want([]any{q.logStart(), q.letters()}, "[3 []]")
	for _, step := range []struct {
		partition int32
		before    int64
		letters   int
	}{{1, queentype.ToLogEnd, 0}, {0, 0, 0}, {0, 2, 2}, {0, queentype.ToLogEnd, 3}} {
		q.purge(step.partition, step.before, time.Time{})
		q.Want(len(q.letters()), step.letters)
		q.wantPending(3 - step.letters)
	}
	q.pop(9, "")
}

// The log no longer says when the replayed messages were written.
func purgeReplaysByTime(q topic) {
	q.options(queentype.OptionsPatch{DeleteCompleted: new(true)})
	q.push("0", "ab")
	q.Must(q.settle(q.take(2), "ab", queentype.AckDead))
	q.Want(q.logStart(), 2)
	q.Must(q.replay())
	q.Exec(fmt.Sprintf(`UPDATE dead_segments SET max_timestamp = 1 WHERE end_offset = 0
		AND partition_id IN (SELECT partition_id FROM dead_letters WHERE group_name = '%s')`, q.name))
	q.purge(0, 2, time.Now().Add(-24*time.Hour))
	q.Want(q.letters(), "[0:a:0:why]")
	q.pop(9, "b1")
}

func purgeKeepsTheRestOfALease(q topic) {
	q.replayRejected("ab")
	p := q.pop(9, "a1 b1")
	q.trim(1)
	got := q.Ack(q.T.Context(), []queentype.Ack{*ackOf(p, 'a', queentype.AckCompleted), *ackOf(p, 'b', queentype.AckCompleted)})
	q.wantErr(got[0].Err, queentype.ErrLeaseLost)
	q.Must(got[1].Err)
	q.Want(q.letters(), "[0:a:0:why]")
	q.wantPending(0)
}

// One SQL call cancels 10,000 replays. The rows are copies of a real one.
func purgeManyReplays(q topic) {
	q.replayRejected("a")
	q.pushMany("x", 10_001)
	q.Exec(fmt.Sprintf(`SELECT FROM share_partitions WHERE group_name = '%s' FOR UPDATE;
		INSERT INTO dead_letters (queue_id, partition_id, group_name, record_offset, segment_end, failures, reason, died_at, replay)
		SELECT queue_id, partition_id, group_name, n, segment_end, 0, '', died_at, replay FROM dead_letters, generate_series(1, 10001) n WHERE group_name = '%[1]s';
		INSERT INTO share_retries (partition_id, group_name, record_offset, due_at, deliveries, dead_segment)
		SELECT partition_id, group_name, n, due_at, 0, dead_segment FROM share_retries, generate_series(1, 10001) n WHERE group_name = '%[1]s';
		UPDATE share_progress SET retries = 10002, next_offset = 10002 WHERE group_name = '%[1]s'`, q.name))
	q.wantPending(10_002)
	q.purge(0, queentype.ToLogEnd, time.Time{})
	q.wantPending(0)
	q.Want(q.Count("dead_letters WHERE replay IS NULL AND group_name = '"+q.name+"'"), 10_002)
}
