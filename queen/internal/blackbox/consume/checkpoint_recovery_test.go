//go:build release

package consume_test

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

// backlog has the messages of the queue "orders" that the groups "ordered" and "unordered" must still get.
type backlog map[pendingMessage]bool

type pendingMessage struct {
	group, partition string
	offset           int64
}

var backlogGroups = []string{"ordered", "unordered"}

// newBacklog creates a queue of over 1,000 partitions. Both groups have a checkpoint that has passed
// finished and unfinished partitions.
func newBacklog(t *testing.T, e *enginetest.Broker) backlog {
	t.Helper()
	enginetest.Query[int](t, e.DB, `SELECT partitions FROM partitions_ensure('orders', ARRAY(SELECT 'idle-' || generate_series(1, 1000)))`)
	b := backlog{}
	b.push(t, e, "finished", 0)
	b.drain(t, e)
	b.push(t, e, "recorded", 0)
	b.awaitCheckpoints(t, e)
	return b
}

func (b backlog) expect(partition string, offset int64) {
	for _, group := range backlogGroups {
		b[pendingMessage{group, partition, offset}] = true
	}
}

// push stores the message at an offset in each of 20 partitions. It retries, as clients do after a failover.
func (b backlog) push(t *testing.T, e *enginetest.Broker, prefix string, offset int64) {
	t.Helper()
	msgs := make([]queentype.Message, 20)
	for i := range msgs {
		msgs[i] = enginetest.Msg("orders", fmt.Sprint(prefix, "-", i), fmt.Sprint("event-", offset), "1")
		b.expect(msgs[i].Partition, offset)
	}
	poll.NoError(t, "push to "+prefix, func() error {
		for _, got := range e.Push(t.Context(), msgs) {
			if got.Err != nil {
				return got.Err
			}
			if got.Offset != offset {
				t.Fatalf("a push to %s got the offset %d, want %d", prefix, got.Offset, offset)
			}
		}
		return nil
	})
}

// drain requires that exactly the backlog is delivered.
func (b backlog) drain(t *testing.T, e *enginetest.Broker) {
	t.Helper()
	poll.NoError(t, "deliver the backlog", func() error {
		for _, group := range backlogGroups {
			got, err := e.Pop(t.Context(), queentype.PopRequest{
				Queue: "orders", Group: group, Ordered: new(group == "ordered"), Batch: 256, Partitions: 256, AutoAck: true, Wait: 100 * time.Millisecond,
			})
			if err != nil {
				return err
			}
			for _, p := range got {
				for _, m := range p.Messages {
					d := pendingMessage{group, p.Partition, m.Offset}
					if !b[d] {
						t.Fatalf("%+v was delivered, although it is finished or was never stored", d)
					}
					delete(b, d)
				}
			}
		}
		for d := range b {
			return fmt.Errorf("%d messages are left, such as %+v", len(b), d)
		}
		return nil
	})
}

// awaitCheckpoints waits until the checkpoints are valid, and list just the backlog's partitions.
func (b backlog) awaitCheckpoints(t *testing.T, e *enginetest.Broker) {
	t.Helper()
	poll.Until(t, "the checkpoints have passed all writes", func() bool {
		return enginetest.Query[bool](t, e.DB, `SELECT count(*) = 2 AND (SELECT count(*) FROM unfinished_partitions) = $1
			FROM group_checkpoints k, checkpoint_basis(k.queue_id, k.group_name) b WHERE k.basis = b.basis AND k.scan_from IS NULL`, len(b))
	})
}

func openWithCheckpoints(t *testing.T, cfg store.Config) *enginetest.Broker {
	t.Helper()
	return enginetest.Open(t, storetest.OpenConfig(t, cfg)).StartTasks("checkpoints", "catalog", "outbox", "timers")
}

// withBrokers runs a step with two new brokers. The reader learns of writes only from the database.
func withBrokers(t *testing.T, name string, cfg store.Config, step func(t *testing.T, writer, reader *enginetest.Broker)) {
	t.Helper()
	if !t.Run(name, func(t *testing.T) { step(t, openWithCheckpoints(t, cfg), openWithCheckpoints(t, cfg)) }) {
		t.FailNow()
	}
}

// The standby lacks the primary's last commits, and uses their transaction ids again. The brokers keep
// running, with positions in the feed that the standby has not reached.
func TestLargeQueueIsDeliveredAfterAFailover(t *testing.T) {
	t.Parallel()
	primary := storetest.NewServer(t)
	standby := primary.Standby(t, "standby")
	cfg := primary.Config(t, func(c *store.Config) {
		c.URL = fmt.Sprintf("host=%s,%s user=postgres dbname=postgres", primary.Dir, standby.Dir)
	})
	writer, reader := openWithCheckpoints(t, cfg), openWithCheckpoints(t, cfg)
	b := newBacklog(t, writer)
	b.push(t, writer, "finished", 1)
	end := enginetest.Query[string](t, writer.DB, `SELECT pg_current_wal_lsn()::text`)
	poll.Until(t, "the standby has the backlog", func() bool {
		return enginetest.Query[bool](t, writer.DB, `SELECT EXISTS (SELECT FROM pg_stat_replication WHERE replay_lsn >= $1::text::pg_lsn)`, end)
	})
	standby.Stop(t, "fast")

	lost := maps.Clone(b)
	primary.Run(t, nil, "psql", "-c", `DO $$ BEGIN FOR i IN 1..10000 LOOP PERFORM pg_current_xact_id(); COMMIT; END LOOP; END $$`)
	lost.push(t, writer, "lost", 0)
	lost.drain(t, reader)
	primary.Stop(t, "immediate")
	standby.Start(t)
	standby.Promote(t)

	b.push(t, writer, "later", 0)
	b.drain(t, reader)
	b.push(t, writer, "lost", 0)
	b.push(t, writer, "finished", 2)
	b.drain(t, reader)
	b.awaitCheckpoints(t, reader)
}

func TestLargeQueueIsDeliveredAfterARestoreWithLowerTransactionIDs(t *testing.T) {
	t.Parallel()
	source, target := storetest.NewServer(t), storetest.NewServer(t)
	skipTo := func(s *storetest.Server, id uint32) {
		c := s.Counters(t)
		c.TransactionID = id
		s.SkipTo(t, c)
	}
	skipTo(source, 1_000_000)
	cfg := source.Config(t, nil)
	var b backlog
	withBrokers(t, "before the dump", cfg, func(t *testing.T, writer, reader *enginetest.Broker) {
		b = newBacklog(t, reader)
		b.push(t, writer, "finished", 1)
	})
	source.Run(t, nil, "psql", "-c", "SET search_path = "+cfg.Schema, "-c",
		`SELECT push('orders', '1', partition_name => 'from-sql'), schedule('orders', 'timer', '1', now(), partition_name => 'by-timer')`)
	b.expect("from-sql", 0)
	b.expect("by-timer", 0)
	target.Run(t, source.Run(t, nil, "pg_dump", "-Fc", "-n", cfg.Schema), "pg_restore", "--no-owner", "--exit-on-error", "-d", "postgres")
	cfg.URL = target.URL

	withBrokers(t, "below the dump's ids", cfg, func(t *testing.T, writer, reader *enginetest.Broker) {
		if !enginetest.Query[bool](t, reader.DB, `SELECT pg_current_xact_id()::text::bigint < max(xact) FROM log_txns`) {
			t.Fatal("the target's transaction ids are not lower")
		}
		b.push(t, writer, "later", 0)
		b.drain(t, reader)
		b.awaitCheckpoints(t, reader)
		b.push(t, writer, "finished", 2)
		b.drain(t, reader)
		b.push(t, writer, "later", 1)
	})
	skipTo(target, 1_000_000)
	withBrokers(t, "among the dump's ids", cfg, func(t *testing.T, writer, reader *enginetest.Broker) {
		b.push(t, writer, "last", 0)
		b.drain(t, reader)
		b.awaitCheckpoints(t, reader)
	})
}

// The clone has the identity of its source, and checkpoints with transaction ids that it has yet to use.
func TestLargeQueueIsDeliveredAfterAMoveToAClone(t *testing.T) {
	t.Parallel()
	for _, connectEarly := range []bool{false, true} {
		t.Run(fmt.Sprint("connect before the clone has caught up: ", connectEarly), func(t *testing.T) {
			t.Parallel()
			source := storetest.NewServer(t, "wal_level=logical")
			cfg := source.Config(t, nil)
			var b backlog
			withBrokers(t, "before the clone", cfg, func(t *testing.T, _, reader *enginetest.Broker) { b = newBacklog(t, reader) })
			clone, moved := enginetest.NewClone(t, source), cfg
			moved.URL = clone.URL
			withBrokers(t, "beside the clone", cfg, func(t *testing.T, writer, reader *enginetest.Broker) {
				if connectEarly { // as queen doctor does
					clone.CatchUp(t)
					storetest.OpenConfig(t, moved).Close()
				}
				enginetest.Psql(t, source, `DO $$ BEGIN FOR i IN 1..30000 LOOP PERFORM pg_current_xact_id(); COMMIT; END LOOP; END $$`)
				b.push(t, writer, "finished", 1)
				b.awaitCheckpoints(t, reader)
			})
			clone.Detach(t)
			if enginetest.Psql(t, clone.Server, `SELECT bool_and(pg_snapshot_xmax(feed_position) > pg_current_xact_id()) FROM `+cfg.Schema+`.group_checkpoints`) != "t" {
				t.Fatal("the checkpoints are not ahead of the clone's transaction ids")
			}
			withBrokers(t, "on the clone", moved, func(t *testing.T, writer, _ *enginetest.Broker) { b.push(t, writer, "later", 0) })
			withBrokers(t, "after a restart", moved, func(t *testing.T, writer, reader *enginetest.Broker) {
				b.drain(t, reader)
				b.push(t, writer, "finished", 2)
				b.drain(t, reader)
				b.awaitCheckpoints(t, reader)
			})
		})
	}
}
