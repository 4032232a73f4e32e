package store_test

import (
	"slices"
	"testing"

	"github.com/google/uuid"

	"queenmq/store"
)

func TestClaimServesItsCandidatesInTheirOrder(t *testing.T) {
	t.Parallel()
	c := newConsumer(t)
	p := partitions(t, c.db, "q", 4)
	for _, id := range p {
		fill(t, c.pool, id, stored{records: 3, size: 100})
	}
	for group, many := range map[string]bool{"general": false, "fast": true} {
		c.subscribe(group, store.Subscription{})
		r := store.ClaimRequest{Group: group, Partitions: []int64{p[3], p[1], p[2], p[0]}, Most: 4, Batch: 7, MaxBytes: 1000, Lease: uuid.Must(uuid.NewV7())}
		given, _, err := c.db.ClaimWith(t.Context(), r, many)
		var got []int64
		for _, g := range given {
			got = append(got, g.Partition-p[0], g.End)
		}
		if want := []int64{1, 2, 2, 0, 3, 2}; err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: claimed %v, %v; want %v", group, got, err, want)
		}
		// The lease's later calls lock its cursors in the order of this list.
		if !query[bool](t, c.pool, `SELECT partitions = $2 AND counted_to = '{2,0,2}' FROM leases WHERE id = $1`, r.Lease, p[1:]) {
			t.Errorf("%s: the lease does not list its partitions by id", group)
		}
	}
}

// A claim waits for a cursor that another transaction is creating. It must then hold none with a higher id,
// which that transaction may need next.
func TestClaimInTurnOrderCreatesCursorsInIDOrder(t *testing.T) {
	t.Parallel()
	c := newConsumer(t)
	p := partitions(t, c.db, "q", 2)
	for _, id := range p {
		fill(t, c.pool, id, stored{records: 1, size: 100})
	}
	c.subscribe("g", store.Subscription{})
	const insert = `INSERT INTO cursors (partition_id, group_name, next_offset, kafka, committed_at, delivery_as_of) VALUES ($1, 'g', 0, false, now(), now())`
	c.exec(insert, p[1])
	tx, err := c.pool.Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = tx.Rollback(t.Context()) }()
	if _, err := tx.Exec(t.Context(), insert, p[0]); err != nil {
		t.Fatal(err)
	}
	claimed := make(chan int, 1)
	go func() {
		given, _, err := c.db.Claim(t.Context(), store.ClaimRequest{Group: "g", Partitions: []int64{p[1], p[0]}, Most: 2, Batch: 2, MaxBytes: 1000, Lease: uuid.Must(uuid.NewV7())})
		if err != nil {
			t.Error(err)
		}
		claimed <- len(given)
	}()
	awaitSession(t, c.pool, `datname = current_database() AND wait_event_type = 'Lock'`)
	if _, err := tx.Exec(t.Context(), `SELECT FROM cursors WHERE partition_id = $1 FOR UPDATE NOWAIT`, p[1]); err != nil {
		t.Errorf("the waiting claim holds a later cursor: %v", err)
	}
	_ = tx.Commit(t.Context()) // it fails only after the error above
	if n := <-claimed; n != 2 {
		t.Errorf("claimed %d partitions, want both", n)
	}
}
