//go:build long

package consume_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

func TestLateCommitDoesNotUndoASeekOrADeletion(t *testing.T) {
	onBothPaths(t, testLateCommitAfterReset)
}

func testLateCommitAfterReset(t *testing.T, repeats int) {
	proxy, db := enginetest.OpenThroughProxy(t)
	e, other := enginetest.Open(t, db), enginetest.Open(t, storetest.Open(t, db))
	enginetest.CreateTopic(t, e, "t", 1)
	enginetest.AppendBatch(t, e, enginetest.At("t", 0), enginetest.KafkaBatch(t, 10))
	ctx, refs := t.Context(), []queentype.PartitionRef{enginetest.At("t", 0)}
	for _, c := range []struct {
		group string
		reset func(group string) error
		want  int64
	}{
		{"group that seeks", func(g string) error {
			return enginetest.ErrorOf(other.Seek(ctx, g, "t", "", queentype.SeekTo{Start: true}))
		}, 0},
		{"group deleted", func(g string) error { return e.DeleteGroup(ctx, g, store.Fence{}) }, -1},
		{"group deleted from a queue", func(g string) error {
			return other.DeleteGroupOffsets(ctx, queentype.GroupDeletion{Group: g, Queue: "t"})
		}, -1},
		{"group whose offsets are deleted", func(g string) error { return enginetest.ErrorOf(e.DeleteOffsets(ctx, g, store.Fence{}, refs)) }, -1},
	} {
		commit := func(offset int64) error {
			cursor := queentype.Cursor{Partition: refs[0], Offset: offset, Epoch: -1, Metadata: "only in a commit"}
			return enginetest.ErrorOf(e.CommitOffsets(ctx, c.group, store.Fence{}, slices.Repeat([]queentype.Cursor{cursor}, repeats)))
		}
		expect := func(when string, err error, want int64) {
			t.Helper()
			got, fetchErr := e.FetchOffsets(ctx, c.group, refs)
			err = errors.Join(err, fetchErr)
			if err != nil {
				t.Fatalf("%s, %s: %v", c.group, when, err)
			}
			if got[0].Offset != want {
				t.Errorf("%s, %s: offset %d, want %d", c.group, when, got[0].Offset, want)
			}
		}
		expect("after the first commit", commit(3), 3)
		deliver := proxy.Delay(t, "only in a commit") // background calls name the group too
		if err := commit(5); !errors.Is(err, queentype.ErrOutcomeUnknown) {
			t.Fatalf("commit on a lost connection: %v, want ErrOutcomeUnknown", err)
		}
		expect("after the reset", c.reset(c.group), c.want)
		deliver()
		expect("after the late commit", nil, c.want)
		expect("after a new commit", commit(7), 7)
	}
}

// stuckCommits is an engine whose commits of the group "g" a test can hold up with locks.
type stuckCommits struct {
	enginetest.StoredLog
	repeats int
	release func()
}

func newStuckCommits(t *testing.T, repeats int, lockTimeout time.Duration) *stuckCommits {
	cfg := storetest.IsolatedConfig(t)
	cfg.LockTimeout, cfg.StatementTimeout = lockTimeout, 10*time.Minute
	s := &stuckCommits{StoredLog: enginetest.OpenStoredLog(t, storetest.OpenConfig(t, cfg)), repeats: repeats}
	enginetest.CreateTopic(t, s.Broker, "t", 1)
	enginetest.AppendBatch(t, s.Broker, enginetest.At("t", 0), enginetest.KafkaBatch(t, 10))
	s.Must(s.commit(t.Context(), 1))
	return s
}

func (s *stuckCommits) commit(ctx context.Context, offset int64) error {
	cursors := slices.Repeat([]queentype.Cursor{cursorAt("t", 0, offset)}, s.repeats)
	return enginetest.ErrorOf(s.CommitOffsets(ctx, "g", s.Coordinator("g").Fence, cursors))
}

// hold keeps the locks of a statement until release is called.
func (s *stuckCommits) hold(statement string) {
	tx, err := s.Pool.Begin(s.T.Context())
	s.Must(err)
	s.T.Cleanup(func() { _ = tx.Rollback(context.Background()) })
	s.release = func() { s.Must(tx.Commit(s.T.Context())) }
	s.Must(enginetest.ErrorOf(tx.Exec(s.T.Context(), storetest.SQL(statement))))
}

// abandon makes a commit that hangs behind the locks of a statement, and gives up on it.
func (s *stuckCommits) abandon(offset int64, statement string) {
	s.hold(statement)
	ctx, cancel := context.WithCancel(s.T.Context())
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- s.commit(ctx, offset) }()
	poll.Until(s.T, "the commit hangs", func() bool { return s.Count(hangingCommits) > 0 })
	cancel()
	s.Want(errors.Is(<-done, queentype.ErrOutcomeUnknown), true)
}

const hangingCommits = `pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock' AND query LIKE '%offsets_commit%'`

// wantOffset checks the offset once no commit is left.
func (s *stuckCommits) wantOffset(want int64) {
	s.T.Helper()
	ended, cancel := context.WithCancel(s.T.Context())
	cancel()
	s.OffsetStore.Run(ended)
	got, err := s.FetchOffsets(s.T.Context(), "g", []queentype.PartitionRef{enginetest.At("t", 0)})
	s.Must(err)
	s.Want(got[0].Offset, want)
}

// commitInTwoCalls starts a commit, and returns when it has been retried after a lock timeout.
func (s *stuckCommits) commitInTwoCalls(offset int64) <-chan error {
	done, calls := make(chan error, 1), map[int64]bool{}
	go func() { done <- s.commit(s.T.Context(), offset) }()
	poll.Until(s.T, "the commit has waited in two calls, or ended", func() bool {
		for _, began := range enginetest.Query[[]int64](s.T, s.DB, `SELECT ARRAY(SELECT (extract(epoch FROM query_start) * 1e6)::bigint FROM `+hangingCommits+`)`) {
			calls[began] = true
		}
		return len(calls) >= 2 || len(done) > 0
	})
	return done
}

func TestCommitOutlastsALockTimeout(t *testing.T) {
	t.Parallel()
	s := newStuckCommits(t, 1, 50*time.Millisecond)
	s.hold(`SELECT FROM cursors FOR UPDATE`)
	done := s.commitInTwoCalls(5)
	s.release()
	s.Must(<-done)
	s.wantOffset(5)
}

// Its client may have disconnected, which the broker does not notice while the commit waits.
func TestRetriedCommitDoesNotUndoAReset(t *testing.T) {
	t.Parallel()
	s := newStuckCommits(t, 1, 50*time.Millisecond)
	s.hold(`SELECT group_lock('g', true); DELETE FROM cursors`)
	done := s.commitInTwoCalls(5)
	s.release()
	s.Want(<-done != nil, true)
	s.wantOffset(-1)
}

func TestAbandonedCommitIsStoredWhileItsRetriesWait(t *testing.T) {
	onBothPaths(t, func(t *testing.T, repeats int) {
		s := newStuckCommits(t, repeats, 5*time.Minute)
		s.abandon(5, `SELECT FROM cursors FOR UPDATE`)
		for range 3 {
			ctx, cancel := context.WithCancel(t.Context())
			time.AfterFunc(100*time.Millisecond, cancel)
			s.Want(s.commit(ctx, 6) != nil, true)
		}
		s.Want(s.Count(hangingCommits), 1)
		s.release()
		s.wantOffset(5)
	})
}

func TestAbandonedCommitDoesNotOverwriteALaterOne(t *testing.T) {
	onBothPaths(t, func(t *testing.T, repeats int) {
		s := newStuckCommits(t, repeats, 5*time.Minute)
		s.abandon(5, `SELECT FROM cursors FOR UPDATE`)
		done := make(chan error, 1)
		go func() { done <- s.commit(t.Context(), 3) }()
		s.release()
		s.Must(<-done)
		s.wantOffset(3)

		s.abandon(7, `UPDATE group_slots SET epoch = epoch + 1`) // as a takeover does
		s.release()
		s.wantOffset(3)
	})
}

func TestAbandonedCommitDoesNotUndoAReset(t *testing.T) {
	onBothPaths(t, func(t *testing.T, repeats int) {
		s := newStuckCommits(t, repeats, 5*time.Minute)
		s.abandon(5, `SELECT group_lock('g', true); DELETE FROM cursors`)
		s.release()
		s.wantOffset(-1)
	})
}
