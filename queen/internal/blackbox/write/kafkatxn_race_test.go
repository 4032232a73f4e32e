package write_test

import (
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgxpool"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

// race starts each call once the calls before it wait for the lock of partition 0, and then
// releases the lock.
func (q topic) race(whileBlocked func(), calls ...func() error) []error {
	pool := storetest.Pool(q.t, q.e.DB)
	tx, err := pool.Begin(q.t.Context())
	wantErr(q.t, err, nil)
	wantErr(q.t, enginetest.ErrorOf(tx.Exec(q.t.Context(), `SELECT FROM log_partitions WHERE id = $1 FOR NO KEY UPDATE`, q.partition(0).ID)), nil)
	errs := make([]error, len(calls))
	var wg sync.WaitGroup
	defer wg.Wait()
	defer func() { _ = tx.Rollback(q.t.Context()) }()
	for i, call := range calls {
		wg.Go(func() { errs[i] = call() })
		q.awaitBlocked(pool, i+1)
	}
	whileBlocked()
	return errs
}

// awaitBlocked waits until that many calls of the broker wait for a lock. A shared commit or append does
// not count: it soon gives way to calls of their own, which join the end of the lock's queue.
//
// Two reads must find the same statements, because pg_stat_activity can combine the text of one statement
// with the wait of the next.
func (q topic) awaitBlocked(pool *pgxpool.Pool, calls int) {
	var blocked []string
	poll.Until(q.t, "a call to block", func() bool {
		before := blocked
		blocked = nil
		wantErr(q.t, pool.QueryRow(q.t.Context(), `SELECT ARRAY(SELECT pid || ' ' || query_start FROM pg_stat_activity
			WHERE application_name = 'queen/' || $1 AND wait_event_type = 'Lock' AND query !~ 'txn_ends|append_fast' ORDER BY 1)`,
			q.e.DB.Config().Application).Scan(&blocked), nil)
		return len(blocked) >= calls && slices.Equal(blocked, before)
	})
}

func TestEndLocksPartitionsInOrder(t *testing.T) {
	t.Parallel()
	q := newTopic(t, openTopic(t))
	p := q.producer("p", true).send(1, "a").send(0, "b")
	secondIsFree := func() { q.exec(`SELECT FROM log_partitions WHERE id = $1 FOR UPDATE NOWAIT`, q.partition(1).ID) }
	wantErr(t, q.race(secondIsFree, func() error { return p.tryEnd(commit) })[0], nil)
}

func TestDelayedCallsDoNotTouchALaterTransaction(t *testing.T) {
	t.Parallel()
	q := newTopic(t, openTopic(t))
	p := q.producer("p", false).send(0, "a")
	was := p.row()
	deliverLateCalls := func() {
		next := was
		next.State = store.TxnCompleteAbort
		ended, err := q.e.DB.EndTxn(t.Context(), uuid.New(), was, next, segment.NewMarker(p.Producer, abort, time.Now()))
		equal(t, "late abort", []any{ended.Applied, err}, "[false <nil>]")
		status, err := q.e.DB.AddToTxn(t.Context(), store.TxnRef{ID: was.ID, Producer: was.Producer, Serial: was.Serial}, nil, "g")
		equal(t, "late add", []any{status, err}, "[changed <nil>]")
	}
	p.end(commit)
	deliverLateCalls()
	p.end(commit)
	p.send(0, "b")
	deliverLateCalls()
	ended, err := q.e.EndTxn(t.Context(), queentype.TxnEnd{TxnProducer: p.TxnProducer, Serial: was.Serial})
	wantErr(t, err, queentype.ErrTxnChanged)
	wantErr(t, enginetest.ErrorOf(q.e.EndTxn(t.Context(), queentype.TxnEnd{TxnProducer: p.TxnProducer, Serial: ended.Serial, Commit: true})), nil)

	p = q.producer("v2", true).send(0, "c")
	late := *p
	p.end(commit)
	p.send(0, "d")
	wantErr(t, late.tryEnd(commit), queentype.ErrProducerFenced)
	q.wantVisible("[a b c]")
}
