//go:build release

package store_test

import (
	"fmt"
	"testing"

	"queenmq/store"
	"queenmq/store/storetest"
)

func TestTheSearchForIdleGroupsTakesWholeQueuesUpToItsLimit(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	pool := storetest.Pool(t, db)
	// The large queue takes two steps. Only the first and the last of its partitions need a row.
	exec(t, pool, `INSERT INTO queues (name, fixed, partitions, delete_completed) VALUES ('small', true, 1, true), ('large', true, 2001, true)`)
	exec(t, pool, `INSERT INTO log_partitions (queue_id, number, name) SELECT id, n, n FROM queues, unnest('{0, 2000}'::integer[]) n WHERE n < partitions`)
	exec(t, pool, `
		WITH p AS (SELECT id, now() - interval '1 hour' AS at FROM log_partitions),
		     a AS (INSERT INTO log_txns SELECT id, 0, 0, at, 0, 0, 0, '{}' FROM p),
		     b AS (INSERT INTO log_segments SELECT id, 0, 0, at, 0, 1, 1, 10, 'header', 'data' FROM p)
		INSERT INTO cursors (partition_id, group_name, next_offset, kafka, committed_at)
		SELECT id, name, next, true, at FROM p, (VALUES ('done', 1), ('idle', 0), ('behind', 0)) g(name, next)`)
	exec(t, pool, `UPDATE cursors SET committed_at = now() WHERE group_name = 'behind' AND partition_id = (SELECT id FROM log_partitions WHERE number = 2000)`)
	conn, err := pool.Acquire(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Release()

	all, err := store.IdleGroupsWithin(t.Context(), conn.Conn(), 2002)
	var got []string
	for _, g := range all.Groups {
		got = append(got, fmt.Sprintf("%s/%s:%d:%t", g.Queue, g.Group, g.Kept, g.Partly))
	}
	// The group behind still commits in one partition of the large queue, but keeps the messages of the other.
	if err != nil || all.Unchecked != 0 || fmt.Sprint(got) != "[large/behind:2:true large/idle:2:false small/behind:1:false small/idle:1:false]" {
		t.Errorf("within the limit: %+v, %v", all, err)
	}
	some, err := store.IdleGroupsWithin(t.Context(), conn.Conn(), 2001)
	if err != nil || some.Unchecked != 1 || len(some.Groups) != 2 || some.Groups[0].Queue != "small" {
		t.Errorf("beyond the limit: %+v, %v", some, err)
	}
}
