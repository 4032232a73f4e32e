//go:build long

package store_test

import (
	"slices"
	"testing"
	"time"

	"queenmq/store"
	"queenmq/store/storetest"
)

// checkpointed is the group g in a queue of 12 partitions, which has completed the one message of each.
type checkpointed struct {
	consumer
	queue int64
	p     []int64
}

func newCheckpointed(t *testing.T) checkpointed {
	c := checkpointed{consumer: newConsumer(t)}
	c.p = partitions(t, c.db, "q", 12)
	c.queue = query[int64](t, c.pool, `SELECT id FROM queues`)
	for _, id := range c.p {
		fill(t, c.pool, id, stored{records: 1, size: 10})
	}
	c.subscribe("g", store.Subscription{})
	c.exec(`INSERT INTO cursors (partition_id, group_name, next_offset, kafka, committed_at) SELECT id, 'g', 1, false, now() FROM log_partitions`)
	c.advance()
	return c
}

// advance brings all checkpoints up to date, in small steps.
func (c checkpointed) advance() {
	c.t.Helper()
	due, err := storetest.CheckpointsDue(c.t.Context(), c.db)
	for _, checkpoint := range due {
		for step, first := (store.CheckpointStep{}), true; err == nil && (first || step.Behind || step.More()); first = false {
			step, err = c.db.AdvanceCheckpoint(c.t.Context(), checkpoint, step, 5)
		}
	}
	if err != nil {
		c.t.Fatal(err)
	}
}

// scan returns the partitions that can be claimed now, and how many were checked. between runs after each page.
func (c checkpointed) scan(between func()) (ready []int64, checked int) {
	c.t.Helper()
	for page := (store.ScanPage{More: true}); page.More; {
		pages, err := c.db.ScanUnfinished(c.t.Context(), []store.Selection{{Queue: c.queue, Group: "g"}}, []store.ScanCursor{page.Next}, 3, time.Second)
		if err != nil {
			c.t.Fatal(err)
		}
		page = pages[0]
		for _, u := range page.Unfinished {
			if u.In == 0 {
				ready = append(ready, u.ID)
			}
		}
		checked += page.Checked
		if checked > 200 {
			c.t.Fatal("the scan does not end")
		}
		between()
	}
	slices.Sort(ready)
	return slices.Compact(ready), checked
}

// want checks the scan's result before and after the checkpoint has advanced. It then checks only those partitions.
func (c checkpointed) want(want ...int64) {
	c.t.Helper()
	if got, _ := c.scan(func() {}); !slices.Equal(got, want) {
		c.t.Errorf("before the checkpoint advanced, the scan found %v, want %v", got, want)
	}
	c.advance()
	if got, checked := c.scan(func() {}); !slices.Equal(got, want) || checked != len(want) {
		c.t.Errorf("afterwards it checked %d partitions and found %v, want %v", checked, got, want)
	}
}

func TestScanFindsWorkBehindACheckpoint(t *testing.T) {
	t.Parallel()
	const moveBack = `UPDATE cursors SET next_offset = 0 WHERE partition_id = $1`
	unordered := func(c checkpointed) {
		c.exec(`DELETE FROM cursors; UPDATE subscriptions SET kind = 'unordered'`)
		c.exec(`SELECT share_create(queue_id, id, 'g', 1) FROM log_partitions`)
		c.want()
	}
	onlyNew := func(c checkpointed) {
		c.exec(`DELETE FROM cursors; UPDATE subscriptions SET created_at = now()`)
		c.want()
	}
	for name, test := range map[string]func(c checkpointed){
		"nothing": func(c checkpointed) { c.want() },
		"a pause and a resumption": func(c checkpointed) {
			for _, version := range []string{"1", "NULL"} { // the second is that of an upgraded row
				c.exec(`ALTER TABLE subscriptions DISABLE TRIGGER ALL; UPDATE subscriptions SET version = ` + version + `::text::xid; ALTER TABLE subscriptions ENABLE TRIGGER ALL`)
				c.advance()
				c.exec(`UPDATE subscriptions SET paused_at = now()`)
				c.exec(`UPDATE subscriptions SET paused_at = NULL`)
				if _, checked := c.scan(func() {}); checked != 0 {
					c.t.Errorf("the scan checked %d partitions again", checked)
				}
			}
		},
		"a clock that has gone back": func(c checkpointed) {
			c.exec(`UPDATE group_checkpoints SET rows_from = now() + interval '1 day'`)
			c.exec(writeEntrySQL, c.p[3:5])
			c.want(c.p[3:5]...)
		},
		"rows as release 0.4.0 stored them": func(c checkpointed) {
			c.exec(writeEntrySQL, c.p[3:5])
			c.want(c.p[3:5]...)
			c.exec(`UPDATE unfinished_partitions SET due_at = '-infinity'; UPDATE group_checkpoints SET rows_from = now()`)
			c.want(c.p[3:5]...)
			c.want(c.p[3:5]...)
		},
		"an append": func(c checkpointed) {
			c.exec(writeEntrySQL, c.p[3:10])
			c.want(c.p[3:10]...)
			c.exec(`UPDATE cursors SET next_offset = 2 WHERE partition_id = ANY ($1)`, c.p[3:9])
			c.want(c.p[9])
		},
		"a higher rate": func(c checkpointed) {
			c.exec(`UPDATE queues SET partition_rate = 1, partition_rate_seconds = 3600`)
			c.exec(`INSERT INTO start_rates SELECT queue_id, 'g', id, now(), 1 FROM log_partitions WHERE id <> $1`, c.p[3])
			c.exec(writeEntrySQL, c.p[3:10])
			c.want(c.p[3]) // a scan no longer checks the partitions that wait for their rate
			c.exec(`UPDATE queues SET partition_rate = 1000000, partition_rate_seconds = 1`)
			c.want(c.p[3:10]...)
		},
		"an append that commits late": func(c checkpointed) {
			tx := c.begin(writeEntrySQL, c.p[:1])
			c.exec(writeEntrySQL, c.p[1:2])
			c.want(c.p[1])
			c.commit(tx)
			c.want(c.p[:2]...)
		},
		"a seek that commits while its partition is found finished": func(c checkpointed) {
			c.exec(moveBack, c.p[4])
			c.want(c.p[4])
			c.exec(`UPDATE cursors SET next_offset = 1`)
			tx := c.begin(moveBack, c.p[4])
			c.want()
			c.commit(tx)
			c.want(c.p[4])
		},
		"a seek that commits while the row of an earlier seek is deleted": func(c checkpointed) {
			c.exec(moveBack, c.p[4])
			c.exec(`UPDATE cursors SET next_offset = 1`)
			tx := c.begin(moveBack, c.p[4])
			c.want()
			c.commit(tx)
			c.want(c.p[4])
		},
		"a deleted offset": func(c checkpointed) {
			c.exec(`DELETE FROM cursors WHERE partition_id = $1`, c.p[2])
			c.want(c.p[2])
		},
		"a first offset below the subscription's start": func(c checkpointed) {
			onlyNew(c)
			if _, err := c.db.Seek(c.t.Context(), c.queue, "g", nil, []store.CursorRow{{Partition: c.p[7], Epoch: -1}}); err != nil {
				c.t.Fatal(err)
			}
			c.want(c.p[7])
		},
		"an earlier start": func(c checkpointed) {
			onlyNew(c)
			if _, err := c.db.SetSubscription(c.t.Context(), "g", time.Unix(1, 0)); err != nil {
				c.t.Fatal(err)
			}
			c.want(c.p...)
		},
		"a retry delay that is cancelled": func(c checkpointed) {
			c.exec(`UPDATE cursors SET next_offset = 0, not_before = now() + interval '1 hour'`)
			c.want()
			c.exec(`UPDATE cursors SET not_before = NULL WHERE partition_id = $1`, c.p[5])
			c.want(c.p[5])
		},
		"a retry delay that ends": func(c checkpointed) {
			c.exec(`UPDATE cursors SET next_offset = 0, not_before = now() + interval '1 minute' WHERE partition_id = $1`, c.p[5])
			c.advance()
			storetest.NewClock(c.t, c.db).Advance(time.Minute)
			c.want(c.p[5])
		},
		"a lease that ends early": func(c checkpointed) {
			c.exec(moveBack, c.p[1])
			_, lease, _ := c.claim(store.ClaimRequest{Partitions: c.p[1:2], Batch: 1})
			c.advance()
			c.exec(`SELECT lease_release($1, '{}')`, lease)
			c.want(c.p[1])
		},
		"a shorter delivery delay": func(c checkpointed) {
			c.exec(`UPDATE queues SET delay_seconds = 3600; UPDATE cursors SET next_offset = 0`)
			c.want()
			c.exec(`UPDATE queues SET delay_seconds = 0`)
			c.want(c.p...)
		},
		"a restored dump": func(c checkpointed) {
			// The new server's transaction ids are below those that the checkpoint has passed.
			c.exec(`UPDATE group_checkpoints SET feed_position = '4000000000:4000000000:'; UPDATE cluster SET system_identifier = 1`)
			c.exec(writeEntrySQL, c.p[:1])
			c.want(c.p[0])
		},
		"a reset of an unordered group": func(c checkpointed) {
			unordered(c)
			c.exec(`SELECT share_reset('g', $1, '{0}')`, c.p[8:9])
			c.want(c.p[8])
		},
		"deleted state of an unordered group": func(c checkpointed) {
			unordered(c)
			c.exec(`SELECT share_drop($1, 'g')`, c.p[8])
			c.want(c.p[8])
		},
		"a replay to an ordered group": func(c checkpointed) {
			c.exec(`SELECT dead_letters_add(jsonb_build_array(jsonb_build_object(
				'queue', $1::bigint, 'partition', $2::bigint, 'group', 'g', 'offset', 0, 'failures', 0, 'reason', '')))`, c.queue, c.p[6])
			c.exec(`SELECT dead_letters_replay(gen_random_uuid(), ARRAY[id], '{0}', NULL, NULL, NULL) FROM dead_letters`)
			c.want(c.p[6])
		},
		"a replay to an unordered group": func(c checkpointed) {
			unordered(c)
			c.exec(`SELECT dead_letters_add(jsonb_build_array(jsonb_build_object(
				'queue', $1::bigint, 'partition', $2::bigint, 'group', 'g', 'offset', 0, 'failures', 0, 'reason', '')))`, c.queue, c.p[6])
			c.exec(`SELECT dead_letters_replay(gen_random_uuid(), ARRAY[id], '{0}', NULL, NULL, NULL) FROM dead_letters`)
			c.want(c.p[6])
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(newCheckpointed(t))
		})
	}
}

// A scan that followed the new partitions for ever would never return to the older ones.
func TestScanEndsWhilePartitionsArrive(t *testing.T) {
	t.Parallel()
	for _, advancing := range []bool{false, true} {
		c := newCheckpointed(t)
		c.exec(writeEntrySQL, c.p)
		c.advance()
		got, _ := c.scan(func() {
			for range 4 {
				c.exec(writeEntrySQL, query[[]int64](t, c.pool, `SELECT partitions_insert($1, ARRAY[gen_random_uuid()::text])`, c.queue))
			}
			if advancing {
				c.advance()
			}
		})
		if len(got) < len(c.p) || !slices.Equal(got[:len(c.p)], c.p) {
			t.Errorf("the scan found %v, want at least %v", got, c.p)
		}
	}
}

func TestCheckpointsAreRemovedWithTheirGroupOrQueue(t *testing.T) {
	t.Parallel()
	c := newCheckpointed(t)
	want := func(what string, want int) {
		t.Helper()
		c.advance()
		if got := query[int](t, c.pool, `SELECT (SELECT count(*) FROM group_checkpoints) + (SELECT count(*) FROM unfinished_partitions)`); got != want {
			t.Errorf("%s: %d rows, want %d", what, got, want)
		}
	}
	c.exec(`INSERT INTO cursors (partition_id, group_name, next_offset, kafka, committed_at) SELECT id, 'kafka', 0, true, now() FROM log_partitions`)
	want("a Kafka group has no checkpoint", 1)
	c.subscribe("h", store.Subscription{})
	want("a second group", 2+len(c.p))
	c.exec(`DELETE FROM subscriptions WHERE group_name = 'h'`)
	want("after its deletion", 1)
	c.exec(`UPDATE cursors SET next_offset = 0; UPDATE queues SET deleted_at = now()`)
	want("after the queue's deletion", 0)
}
