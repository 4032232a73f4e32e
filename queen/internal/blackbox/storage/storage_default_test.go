//go:build long

package storage_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

func TestTheDefaultStorageLimitIsChosenOnce(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	l := limited{T: t, sql: storetest.Pool(t, db)}
	limit := func(stated bool) int64 {
		return enginetest.Query[int64](t, db, "SELECT storage_default_limit($1, $2, 5000, 1, '{outbox_pending}')", uuid.New(), stated)
	}
	grow := func() (size int64) {
		before := enginetest.Query[int64](t, db, "SELECT pg_total_relation_size('outbox_pending')")
		for size <= before {
			l.must(l.sqlPush("q", 500<<10))
			size = enginetest.Query[int64](t, db, "SELECT pg_total_relation_size('outbox_pending')")
		}
		return size
	}
	lock, err := l.sql.Begin(t.Context())
	l.must(err)
	defer func() { _ = lock.Rollback(t.Context()) }()
	l.must(enginetest.ErrorOf(lock.Exec(t.Context(), "SET LOCAL idle_in_transaction_session_timeout = 0; LOCK TABLE outbox_pending")))
	if got := limit(false); got != 0 {
		t.Errorf("the limit is %d although the size is unknown", got)
	}
	l.must(lock.Rollback(t.Context()))

	size := grow()
	first := limit(false)
	later := grow()
	if again := limit(false); first < 2*size || first >= 2*later || again != first {
		t.Errorf("the limits are %d and %d for %d and %d bytes, want twice the first size", first, again, size, later)
	}
	if stated, after := limit(true), limit(false); stated != 0 || after < 2*later {
		t.Errorf("the limit is %d beside a broker with the flag and %d after it, want 0 and twice %d", stated, after, later)
	}
}

// PostgreSQL moves only the payload to the TOAST table.
func TestRowsThatArePartlyInTOASTCountInFullAfterARestart(t *testing.T) {
	t.Parallel()
	db := compacted(t, storetest.Isolated(t))
	l := openLimited(t, db, unlimited)
	for batch := range 20 {
		timers := make([]queentype.TimerOp, 100)
		for i := range timers {
			timers[i] = queentype.TimerOp{
				Queue: "q", Key: fmt.Sprint(batch, i), Delay: time.Hour, Payload: noise(1300), Headers: []queentype.Header{{Key: "h", Value: noise(1200)}},
			}
		}
		l.must(enginetest.ErrorOf(l.Timers(t.Context(), timers)))
	}
	l.must(l.Close(t.Context()))
	l = openLimited(t, db, testLimit)
	use := l.untilUse("the queue is measured", func(u store.StorageUse) bool { return len(u.Largest) > 0 })
	if twice := int64(2 * 2000 * 2500); use.Largest[0].Bytes < twice || use.Largest[0].Bytes > twice*3/2 {
		t.Errorf("the timers count as %d bytes, want a little more than %d", use.Largest[0].Bytes, twice)
	}
}
