//go:build long

package write_test

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// Every third transaction aborts, and the producer of the other topic fails in each of its commits.
func TestConcurrentTransactionsShareCommitsButNotFailures(t *testing.T) {
	t.Parallel()
	const producers, transactions = 8, 15
	q := newTopic(t, openTopic(t))
	bad := newTopic(t, q.e).producer("bad", true).send(0, "x")
	q.exec(fmt.Sprintf(`ALTER TABLE log_txns ADD CHECK (partition_id <> %d) NOT VALID`, bad.partition(0).ID))
	var want []string
	var good, failing sync.WaitGroup
	for i := range producers {
		p := q.producer(fmt.Sprint(i), true)
		for n := range transactions {
			if n%3 != 0 {
				want = append(want, fmt.Sprint(i, "-", n))
			}
		}
		good.Go(func() {
			for n := range transactions {
				value := fmt.Sprint(i, "-", n)
				if err := errors.Join(p.append(p.item(0, value), p.item(1, value)), p.sendOffset(q.at(int32(i%2)), 1), p.tryEnd(n%3 != 0)); err != nil {
					t.Errorf("transaction %s: %v", value, err)
					return
				}
			}
		})
	}
	done := make(chan struct{}, 1)
	failing.Go(func() {
		for len(done) == 0 {
			if err := bad.tryEnd(commit); !errors.Is(err, queentype.ErrUnavailable) {
				t.Errorf("the end that cannot be stored: %v", err)
				return
			}
		}
	})
	good.Wait()
	done <- struct{}{}
	failing.Wait()
	slices.Sort(want)
	for n := range int32(2) {
		equal(t, "records", slices.Sorted(slices.Values(q.consume(n, 0))), fmt.Sprint(want))
	}
	// The flag in the header selects the markers.
	const shared = `SELECT count(DISTINCT xmin::text) < count(*) FROM log_segments WHERE partition_id = $1 AND get_byte(header, octet_length(header) - 13) & 1 = 1`
	equal(t, "some markers share a commit", enginetest.Query[bool](t, q.e.DB, shared, q.partition(0).ID), "true")
}

func TestABlockedEndDoesNotHoldUpOthers(t *testing.T) {
	t.Parallel()
	q := newTopic(t, openTopic(t))
	blocked := q.producer("blocked", true).send(0, "a")
	free := newTopic(t, q.e).producer("free", true)
	wantErr(t, q.race(func() { free.send(1, "b").end(commit) }, func() error { return blocked.tryEnd(commit) })[0], nil)
	equal(t, "records", []any{q.consume(0, 0), free.consume(1, 0)}, "[[a] [b]]")
}

func TestARequestAddsItsPartitionsWithOneCall(t *testing.T) {
	t.Parallel()
	q := newTopic(t, openTopic(t))
	q.exec(`CREATE TABLE additions (partitions bigint)`)
	q.exec(`CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO additions SELECT count(*) FROM added; RETURN NULL; END $$`)
	q.exec(`CREATE TRIGGER note AFTER INSERT ON transaction_partitions REFERENCING NEW TABLE AS added EXECUTE FUNCTION note()`)
	p := q.producer("p", true)
	for range 5 {
		wantErr(t, p.append(p.item(0, "a"), p.item(1, "b")), nil)
		p.end(commit)
	}
	equal(t, "partitions of each call", enginetest.Query[[]int](t, q.e.DB, `SELECT array_agg(partitions) FROM additions`), "[2 2 2 2 2]")
}

func TestAnAdditionWaitsForItsOwnTransactionOnly(t *testing.T) {
	t.Parallel()
	q := newTopic(t, openTopic(t))
	blocked, free := q.producer("blocked", true), q.producer("free", true)
	pool := storetest.Pool(t, q.e.DB)
	tx, err := pool.Begin(t.Context())
	wantErr(t, err, nil)
	defer func() { _ = tx.Rollback(t.Context()) }()
	wantErr(t, enginetest.ErrorOf(tx.Exec(t.Context(), `SELECT FROM transactional_ids WHERE id = $1 FOR UPDATE`, []byte(blocked.TransactionalID))), nil)
	item, appended := blocked.item(0, "later"), make(chan error, 1)
	go func() {
		appended <- enginetest.ErrorOf(q.e.Append(t.Context(), []queentype.AppendItem{item})[0].Result(t.Context()))
	}()
	q.awaitBlocked(pool, 1)
	free.send(0, "first").end(commit)
	// A call that had timed out and been repeated would be younger than the other producer's record.
	equal(t, "calls that have waited throughout", enginetest.Query[int](t, q.e.DB, `
		SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'
		   AND query_start < (SELECT min(created_at) FROM log_txns)`), "1")
	wantErr(t, errors.Join(tx.Rollback(t.Context()), <-appended), nil)
	blocked.end(commit)
	q.wantVisible("[first later]")
}
