package write_test

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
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

//tier:gate
func TestProduceRacingAnAbortStaysHidden(t *testing.T) {
	t.Parallel()
	e := openTopic(t)
	coordinator := enginetest.Open(t, storetest.Open(t, e.DB))
	for _, produceFirst := range []bool{true, false} {
		q := newTopic(t, e)
		p := q.producer("p", false)
		p.e = coordinator
		wantErr(t, p.add(0), nil)
		item := p.item(0, "x")
		produce, end := func() error { return q.append(item) }, func() error { return p.tryEnd(abort) }
		if produceFirst {
			wantErr(t, errors.Join(q.race(func() {}, produce, end)...), nil)
		} else {
			wantErr(t, q.race(func() {}, end, produce)[1], queentype.ErrInvalidTxnState)
		}
		wantErr(t, q.append(q.plain("after")), nil)
		q.wantVisible("[after]")
	}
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

//tier:gate
func TestLostResponsesOfKafkaTransactionsTakeEffectOnce(t *testing.T) {
	t.Parallel()
	var lose atomic.Int64 // counts down the calls that name the transactional id
	db := storetest.Intercept(t, storetest.Isolated(t), func(request []byte) bool {
		return !bytes.Contains(request, []byte("unlucky")) || lose.Add(-1) != 0
	})
	q := newTopic(t, enginetest.Open(t, db))
	lose.Store(2)
	p := q.producer("unlucky", true)
	for _, call := range []int64{1, 2, 3, 5} { // add, append, offsets, end
		lose.Store(call)
		wantErr(t, p.send(0, fmt.Sprint(call)).sendOffset(q.at(0), call), nil)
		p.end(commit)
		equal(t, "a response was lost", lose.Load() <= 0, "true")
	}
	equal(t, "epoch and log end", []any{p.Producer.Epoch, q.partition(0).Watermarks().Next}, "[4 8]")
	q.wantVisible("[1 2 3 5]")
}
