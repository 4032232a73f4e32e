//go:build long

package consume_test

import (
	"testing"
	"time"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
)

// wantSeek compares the offset, the skipped jobs and Gone in partition 0, first of a dry run and then of the seek.
func (q topic) wantSeek(to queentype.SeekTo, want string) {
	q.T.Helper()
	for _, to.DryRun = range []bool{true, false} {
		got, err := q.Seek(q.T.Context(), q.name, q.name, "0", to)
		q.Must(err)
		q.Want([]any{got[0].Offset, got[0].Skipped, got[0].Gone}, want)
	}
}

func TestASeekReportsTheJobsThatItsGroupDoesNotGet(t *testing.T) {
	t.Parallel()
	runForBothKinds(t, map[string]func(jobs){"unfinished jobs": func(q jobs) {
		q.pushEachState()
		q.wantSeek(queentype.SeekTo{End: true}, "[5 2 false]")
		q.wantSeek(queentype.SeekTo{Start: true}, "[0 0 false]")
		q.wantSeek(queentype.SeekTo{Offset: new(int64(3))}, "[3 3 false]")
	}, "a time in the future": func(q jobs) {
		q.withBacklog(q.name)
		q.Must(q.settle(q.pop(1, "a1"), "a", queentype.AckCompleted))
		q.wantErr(enginetest.ErrorOf(q.Seek(q.T.Context(), q.name, q.name, "", queentype.SeekTo{Time: time.Now().Add(50 * time.Minute)})), queentype.ErrInvalidRequest)
		q.pop(1, "b1")
	}, "deleted jobs": func(q jobs) {
		q.untilCompleted(false)
		q.withBacklog(q.name)
		earlier := queentype.SeekTo{Time: time.Now().Add(-10 * time.Minute)}
		q.wantSeek(earlier, "[0 0 false]")
		q.Must(q.settle(q.pop(2, "a1 b1"), "ab", queentype.AckCompleted))
		q.Want(q.logStart(), 2)
		q.wantSeek(earlier, "[2 0 true]")
		q.wantSeek(queentype.SeekTo{Start: true}, "[2 0 true]")
		q.wantSeek(queentype.SeekTo{Time: time.Now().Add(time.Second)}, "[2 0 false]")
		q.push("0", "c")
		q.wantSeek(earlier, "[2 0 true]")
		q.wantSeek(queentype.SeekTo{Start: true}, "[2 0 false]")

		// Without their ids, only a limit on the time of the deleted jobs is known.
		q.Exec(`DELETE FROM log_txns t WHERE t.end_offset < 2 AND t.queue_id = (SELECT id FROM queues WHERE name = $1)`, q.name)
		q.wantSeek(earlier, "[2 0 false]")
		q.wantSeek(queentype.SeekTo{Time: time.Now().AddDate(0, -1, 0)}, "[2 0 true]")
	}})
}
