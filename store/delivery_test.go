package store_test

import (
	"errors"
	"testing"
	"time"

	"github.com/google/uuid"

	"queenmq/store"
	"queenmq/store/storetest"
)

// An ack of two groups that waits for an earlier lock must not hold the later
// dead_segments row, or it deadlocks with a call that follows the lock order.
func TestMultiGroupAckFollowsTheLockOrder(t *testing.T) {
	t.Parallel()
	c := newConsumer(t)
	sends := map[string]func([]store.CursorAck) error{
		"ack": func(acks []store.CursorAck) error {
			_, err := c.db.Ack(t.Context(), uuid.New(), acks)
			return err
		},
		"transaction": func(acks []store.CursorAck) error {
			_, err := c.db.Transact(t.Context(), uuid.New(), false, &store.Transaction{Acks: acks})
			return err
		},
	}
	for name, send := range sends {
		for _, earlier := range []string{"dead_segments WHERE end_offset = 1", "cursors WHERE group_name = 'h'"} {
			p := partitions(t, c.db, uuid.NewString(), 1)
			fill(t, c.pool, p[0], stored{records: 2, size: 1}, stored{records: 2, size: 1})
			dead := func(group string, offset int64) store.CursorAck {
				c.claim(store.ClaimRequest{Group: group, Partitions: p, Batch: 4})
				return store.CursorAck{Group: group, Partition: p[0], Offsets: []int64{offset}, Outcomes: []store.Outcome{store.Dead}}
			}
			c.acked(dead("g", 0))
			c.acked(dead("g", 2))
			acks := []store.CursorAck{dead("g", 3), dead("h", 1)}

			tx, err := c.pool.Begin(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			if _, err := tx.Exec(t.Context(), "SELECT FROM "+earlier+" FOR UPDATE"); err != nil {
				t.Error(err)
			}
			done := make(chan error, 1)
			go func() { done <- send(acks) }()
			for blocked := false; !blocked && len(done) == 0; {
				blocked = query[bool](t, c.pool, `SELECT EXISTS (SELECT FROM pg_stat_activity WHERE $1 = ANY (pg_blocking_pids(pid)))`, tx.Conn().PgConn().PID())
			}
			_, err = tx.Exec(t.Context(), `SELECT FROM dead_segments WHERE end_offset = 3 FOR UPDATE NOWAIT`)
			if err := errors.Join(err, tx.Rollback(t.Context()), <-done); err != nil {
				t.Errorf("%s waiting for %s: %v", name, earlier, err)
			}
			if n := query[int](t, c.pool, `SELECT count(*) FROM dead_letters WHERE partition_id = $1`, p[0]); n != 4 {
				t.Errorf("%s: %d dead letters, want 4", name, n)
			}
		}
	}
}

func TestLastDeliveryKeepsItsTurnAndSharesNoLease(t *testing.T) {
	t.Parallel()
	c := newConsumer(t)
	p := partitions(t, c.db, "q", 3)
	for _, id := range p {
		fill(t, c.pool, id, stored{records: 3, size: 1})
	}
	c.exec(`UPDATE queues SET max_deliveries = 2`)
	c.claim(store.ClaimRequest{Partitions: p[1:2], Batch: 9})
	storetest.NewClock(t, c.db).Advance(time.Hour)
	given, _, _ := c.claimAll(store.ClaimRequest{Partitions: p, Most: 3, Batch: 9})
	if len(given) != 1 || given[0].Partition != p[0] {
		t.Fatalf("leased %+v, want only the partition before the last delivery", given)
	}
	given, _, _ = c.claimAll(store.ClaimRequest{Partitions: p, Most: 3, Batch: 9})
	if len(given) != 1 {
		t.Fatalf("%d partitions were leased, want 1", len(given))
	}
	c.want(given[0], true, p[1], 0, 0, 2)
}

func TestSeekResetsDeliveryCountsAndRefusesLateAcks(t *testing.T) {
	t.Parallel()
	c := newConsumer(t)
	p := partitions(t, c.db, "q", 1)
	fill(t, c.pool, p[0], stored{records: 3, size: 1})
	c.exec(`UPDATE queues SET max_deliveries = 2`)
	r := store.ClaimRequest{Partitions: p, Batch: 9}
	_, lease, _ := c.claim(r)
	c.ack(p[0], lease, true, 0, false)
	c.ack(p[0], lease, false, 0, false, 1)
	if _, err := c.db.CommitCursors(t.Context(), "g", store.Fence{}, []store.CursorRow{{Partition: p[0]}}, false, nil); err != nil {
		t.Fatal(err)
	}
	if v := c.acked(store.CursorAck{Partition: p[0], Lease: lease, Offsets: []int64{2}}); !errors.Is(v.Err, store.ErrLeaseLost) {
		t.Errorf("ack after a seek: %v, want ErrLeaseLost", v.Err)
	}
	got, _, ok := c.claim(r)
	c.want(got, ok, p[0], 0, 2, 2) // a second delivery would be a single message
}

func TestClaimSkipsCompletedMessagesAtTheLogStart(t *testing.T) {
	t.Parallel()
	c := newConsumer(t)
	p := partitions(t, c.db, "q", 1)
	fill(t, c.pool, p[0], stored{records: 3, size: 1})
	_, lease, _ := c.claim(store.ClaimRequest{Partitions: p, Batch: 9})
	c.ack(p[0], lease, true, 0, false, 1)
	c.exec(`UPDATE log_partitions SET start_offset = 1`)
	got, _, ok := c.claim(store.ClaimRequest{Partitions: p, Batch: 1})
	c.want(got, ok, p[0], 2, 2, 2)
}

func TestDisabledRetentionDeletesNothing(t *testing.T) {
	t.Parallel()
	c := newConsumer(t)
	p := partitions(t, c.db, "q", 1)
	fill(t, c.pool, p[0], stored{records: 1, size: 1}, stored{records: 1, size: 1})
	_, lease, _ := c.claim(store.ClaimRequest{Partitions: p, Batch: 2})
	c.ack(p[0], lease, false, 2, false, 0, 1)
	for _, disabled := range []bool{true, false} {
		c.exec(`UPDATE queues SET retention_ms = 0, retention_bytes = 0, retention_groups = '{g}', worker_groups = '{g}', retention_disabled = $1`, disabled)
		due, err := c.db.CheckRetention(t.Context(), p, 100, 900)
		if err != nil || len(due) != 1 || (due[0].LogStart < 0) != disabled {
			t.Errorf("disabled %v: due %+v, %v", disabled, due, err)
		}
	}
}
