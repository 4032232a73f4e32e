package write_test

import (
	"errors"
	"sync"
	"testing"

	"github.com/google/uuid"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

// offsets returns the committed offsets of the group that has the topic's name. None may be pending.
func (q topic) offsets(refs ...queentype.PartitionRef) (offsets []int64) {
	q.t.Helper()
	got, err := q.e.FetchStableOffsets(q.t.Context(), q.name, refs)
	wantErr(q.t, err, nil)
	for _, c := range got {
		wantErr(q.t, c.Err, nil)
		offsets = append(offsets, c.Offset)
	}
	return offsets
}

func (q topic) deleteGroup() error {
	return q.e.DeleteGroup(q.t.Context(), q.name, q.e.Coordinator(q.name).Fence)
}

func TestDeletionAndSeekDropPendingOffsets(t *testing.T) {
	t.Parallel()
	e, ctx := openTopic(t), t.Context()
	other := newTopic(t, e)
	for _, c := range []struct {
		name, want string
		remove     func(topic) error
	}{
		{"group", "[-1 -1 -1]", topic.deleteGroup},
		{"group over HTTP", "[-1 -1 -1]", func(q topic) error { return e.DeleteGroupOffsets(ctx, queentype.GroupDeletion{Group: q.name}) }},
		{"one queue", "[-1 -1 7]", func(q topic) error {
			return e.DeleteGroupOffsets(ctx, queentype.GroupDeletion{Group: q.name, Queue: q.name, KeepSubscriptions: true})
		}},
		{"seek", "[0 7 7]", func(q topic) error {
			return enginetest.ErrorOf(e.Seek(ctx, q.name, q.name, "0", queentype.SeekTo{Start: true}))
		}},
		{"one partition", "[-1 7 7]", func(q topic) error {
			return enginetest.ErrorOf(e.DeleteOffsets(ctx, q.name, e.Coordinator(q.name).Fence, []queentype.PartitionRef{q.at(0)}))
		}},
	} {
		q := newTopic(t, e)
		p := q.producer("p", true).send(0, "a")
		wantErr(t, errors.Join(p.sendOffset(q.at(0), 7), p.sendOffset(q.at(1), 7), p.sendOffset(other.at(0), 7)), nil)
		wantErr(t, c.remove(q), nil)
		p.end(commit)
		equal(t, c.name, q.offsets(q.at(0), q.at(1), other.at(0)), c.want)
		equal(t, "records", q.consume(0, 0), "[a]")
	}
}

func TestRefusedOrLateDeletionKeepsPendingOffsets(t *testing.T) {
	t.Parallel()
	q := newTopic(t, openTopic(t))
	p, fence := q.producer("p", true), q.e.Coordinator(q.name).Fence
	remove := func(call uuid.UUID, fence store.Fence) (int, error) {
		n, _, err := q.e.DB.DeleteCursors(t.Context(), call, q.name, fence, store.CursorScope{}, 0, 9)
		return n, err
	}
	call := uuid.New()
	for range 2 { // the retry finds an offset that was sent after the deletion
		wantErr(t, p.sendOffset(q.at(1), 7), nil)
		n, err := remove(call, store.Fence{})
		equal(t, "deleted", []any{n, err}, "[1 <nil>]")
	}
	wantErr(t, enginetest.ErrorOf(remove(uuid.New(), fence)), nil) // its serial is older than the offset's
	wantErr(t, enginetest.ErrorOf(remove(uuid.New(), store.Fence{Slot: fence.Slot, Epoch: fence.Epoch + 1})), store.ErrFenced)
	wantErr(t, q.append(q.plain("a")), nil)
	enginetest.PopBatch(t, q.e, queentype.PopRequest{Queue: q.name, Partition: "0", Group: q.name, Batch: 1})
	q.exec(`UPDATE cursors SET lease_until = now() + interval '1 hour'`)
	wantErr(t, q.deleteGroup(), queentype.ErrGroupNotEmpty)
	p.end(commit)
	equal(t, "offset", q.offsets(q.at(1)), "[7]")
}

// Both calls need the pending offsets and the cursors. The test holds a cursor, so that the first
// call stops halfway and the second meets its locks.
func TestDeletionRacingACommitLeavesNoOffset(t *testing.T) {
	t.Parallel()
	e := openTopic(t)
	pool := storetest.Pool(t, e.DB)
	for _, first := range []int{0, 1} {
		q := newTopic(t, e)
		p := q.producer("p", true)
		wantErr(t, p.sendOffset(q.at(0), 1), nil)
		p.end(commit)
		wantErr(t, errors.Join(p.sendOffset(q.at(1), 2), p.sendOffset(q.at(0), 2)), nil)

		tx, err := pool.Begin(t.Context())
		wantErr(t, err, nil)
		t.Cleanup(func() { _ = tx.Rollback(t.Context()) })
		wantErr(t, enginetest.ErrorOf(tx.Exec(t.Context(), `SELECT FROM cursors WHERE group_name = $1 FOR UPDATE`, q.name)), nil)
		calls := []func() error{q.deleteGroup, func() error { return p.tryEnd(commit) }}
		var errs [2]error
		var wg sync.WaitGroup
		for i := range calls {
			wg.Go(func() { errs[i] = calls[(first+i)%2]() })
			q.awaitBlocked(pool, i+1)
		}
		// A deletion that waits for the commit must not hold cursors, or the two could deadlock.
		var lockers int
		wantErr(t, pool.QueryRow(t.Context(), `SELECT count(DISTINCT pid) FROM pg_locks
			WHERE relation = 'cursors'::regclass AND mode = 'RowShareLock' AND pid <> $1
			  AND database = (SELECT oid FROM pg_database WHERE datname = current_database())`, tx.Conn().PgConn().PID()).Scan(&lockers), nil)
		wantErr(t, tx.Rollback(t.Context()), nil)
		wg.Wait()
		wantErr(t, errors.Join(errs[:]...), nil)
		equal(t, "offsets", q.offsets(q.at(0), q.at(1)), "[-1 -1]")
		equal(t, "deletions that reached the cursors", lockers, []string{"1", "0"}[first])
	}
}
