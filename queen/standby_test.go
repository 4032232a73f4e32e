//go:build release

package queen_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

// standbyFixture is the state one write acts on: a topic, a group and a key that
// share a name. Message "dead" is a dead letter and message "leased" is leased.
type standbyFixture struct {
	name string
	ack  queentype.Ack // completes message "leased"
}

func newStandbyFixture(t *testing.T, e *enginetest.Broker, name string) standbyFixture {
	t.Helper()
	ctx, options := t.Context(), queentype.TopicOptions()
	options.DedupWindowSeconds = 3600
	if _, err := e.CreateQueue(ctx, queentype.NewQueue{Name: name, Partitions: 1, Options: options}); err != nil {
		t.Fatal(err)
	}
	lease := func(id string, status queentype.AckStatus) queentype.Ack {
		enginetest.PushOne(t, e, name, id)
		got, err := e.Pop(ctx, queentype.PopRequest{Queue: name, Partition: "0", Lease: time.Hour, Wait: time.Minute})
		if err != nil || len(got) != 1 {
			t.Fatalf("pop: %v, %v", got, err)
		}
		return queentype.Ack{TransactionID: []byte(id), PartitionID: got[0].PartitionID, LeaseID: got[0].LeaseID, Status: status}
	}
	if err := errors.Join(
		e.Ack(ctx, []queentype.Ack{lease("dead", queentype.AckDead)})[0].Err,
		enginetest.ErrorOf(e.Seek(ctx, name, name, "", queentype.SeekTo{Start: true})),
		enginetest.ErrorOf(e.KV(ctx, []queentype.KVOp{{Op: queentype.KVPut, NS: name, Key: "old", Value: []byte(`1`), Forever: true}})),
		enginetest.ErrorOf(e.Timers(ctx, []queentype.TimerOp{{Queue: name, Key: "old", Payload: []byte(`1`), Delay: time.Hour}})),
	); err != nil {
		t.Fatal(err)
	}
	return standbyFixture{name, lease("leased", queentype.AckCompleted)}
}

// standbyWrite is one kind of write. applied is an SQL condition on the fixture's
// queue q and first partition p that holds once the write has taken effect.
type standbyWrite struct {
	name, applied string
	run           func(*enginetest.Broker, standbyFixture) error
}

func standbyWrites(t *testing.T) []standbyWrite {
	const (
		appended  = `EXISTS (SELECT FROM log_txns WHERE partition_id = p.id AND end_offset = 2)`
		advanced  = `EXISTS (SELECT FROM cursors WHERE partition_id = p.id AND next_offset = 2)`
		keyPut    = `EXISTS (SELECT FROM kv WHERE ns = q.name AND key = 'new')`
		noOffsets = `NOT EXISTS (SELECT FROM cursors WHERE group_name = q.name)`
	)
	type fixture = standbyFixture
	ctx, batch, one := t.Context(), enginetest.IdempotentBatch(t, 7, 0, 0, 1), []byte(`1`)
	message := func(f fixture) []queentype.Message {
		return []queentype.Message{{Queue: f.name, ID: []byte("new"), Value: one}}
	}
	once := func(f fixture, required bool) []queentype.KVOp {
		return []queentype.KVOp{{Op: queentype.KVPutIfAbsent, NS: f.name, Key: "new", Value: one, Forever: true, Required: required}}
	}
	return []standbyWrite{
		{"push", appended, func(e *enginetest.Broker, f fixture) error { return e.Push(ctx, message(f))[0].Err }},
		{"produce", appended, func(e *enginetest.Broker, f fixture) error {
			item := queentype.AppendItem{Partition: enginetest.At(f.name, 0), Batch: append([]byte(nil), batch...)}
			return enginetest.ErrorOf(e.Append(ctx, []queentype.AppendItem{item})[0].Result(ctx))
		}},
		{"transaction-push", appended, func(e *enginetest.Broker, f fixture) error {
			return enginetest.ErrorOf(e.Transact(ctx, queentype.Transaction{Operations: []queentype.Operation{{Push: message(f)}}}))
		}},
		{"transaction-once", keyPut, func(e *enginetest.Broker, f fixture) error {
			return enginetest.ErrorOf(e.Transact(ctx, queentype.Transaction{Operations: []queentype.Operation{{Push: message(f)}}, KV: once(f, true)}))
		}},
		{"transaction-ack", advanced, func(e *enginetest.Broker, f fixture) error {
			return enginetest.ErrorOf(e.Transact(ctx, queentype.Transaction{Operations: []queentype.Operation{{Ack: &f.ack}}}))
		}},
		{"put-if-absent", keyPut, func(e *enginetest.Broker, f fixture) error { return enginetest.ErrorOf(e.KV(ctx, once(f, false))) }},
		{"delete-key", `NOT EXISTS (SELECT FROM kv WHERE ns = q.name)`, func(e *enginetest.Broker, f fixture) error {
			return enginetest.ErrorOf(e.KV(ctx, []queentype.KVOp{{Op: queentype.KVDelete, NS: f.name, Key: "old"}}))
		}},
		{"schedule-timer", `EXISTS (SELECT FROM timers WHERE queue = q.name AND timer_key = 'new')`, func(e *enginetest.Broker, f fixture) error {
			return enginetest.ErrorOf(e.Timers(ctx, []queentype.TimerOp{{Queue: f.name, Key: "new", Payload: one, Delay: time.Hour}}))
		}},
		{"cancel-timer", `NOT EXISTS (SELECT FROM timers WHERE queue = q.name)`, func(e *enginetest.Broker, f fixture) error {
			return enginetest.ErrorOf(e.Timers(ctx, []queentype.TimerOp{{Cancel: true, Queue: f.name, Key: "old"}}))
		}},
		{"ack", advanced, func(e *enginetest.Broker, f fixture) error { return e.Ack(ctx, []queentype.Ack{f.ack})[0].Err }},
		{"extend", `EXISTS (SELECT FROM cursors WHERE partition_id = p.id AND lease_until > now() + '1 hour')`, func(e *enginetest.Broker, f fixture) error {
			return enginetest.ErrorOf(e.Extend(ctx, f.ack.LeaseID, 2*time.Hour))
		}},
		{"purge-dead-letters", `NOT EXISTS (SELECT FROM dead_letters WHERE queue_id = q.id)`, func(e *enginetest.Broker, f fixture) error {
			return enginetest.ErrorOf(e.PurgeDeadLetters(ctx, queentype.DeadQuery{Queue: f.name}))
		}},
		{"replay-dead-letters", `EXISTS (SELECT FROM dead_letters WHERE queue_id = q.id AND replay = 'pending')`, func(e *enginetest.Broker, f fixture) error {
			got, err := e.ReplayDeadLetters(ctx, queentype.DeadQuery{Queue: f.name})
			for _, r := range got {
				err = cmp.Or(err, r.Err)
			}
			return err
		}},
		{"commit-offsets", advanced, func(e *enginetest.Broker, f fixture) error {
			got, err := e.CommitOffsets(ctx, f.name+"-kafka", store.Fence{}, []queentype.Cursor{{Partition: enginetest.At(f.name, 0), Offset: 2, Epoch: -1}})
			if err != nil {
				return err
			}
			return got[0].Err
		}},
		{"seek", advanced, func(e *enginetest.Broker, f fixture) error {
			return enginetest.ErrorOf(e.Seek(ctx, f.name, f.name, "", queentype.SeekTo{End: true}))
		}},
		{"set-subscription", `EXISTS (SELECT FROM subscriptions WHERE group_name = q.name AND created_at = to_timestamp(1))`, func(e *enginetest.Broker, f fixture) error {
			return e.SetSubscription(ctx, f.name, time.Unix(1, 0))
		}},
		{"delete-group", noOffsets, func(e *enginetest.Broker, f fixture) error { return e.DeleteGroup(ctx, f.name, store.Fence{}) }},
		{"delete-offsets", noOffsets, func(e *enginetest.Broker, f fixture) error {
			return enginetest.ErrorOf(e.DeleteOffsets(ctx, f.name, store.Fence{}, []queentype.PartitionRef{enginetest.At(f.name, 0)}))
		}},
		{"delete-records", `p.start_offset = 1`, func(e *enginetest.Broker, f fixture) error {
			return e.Truncate(ctx, []queentype.Truncation{{Partition: enginetest.At(f.name, 0), Before: 1}})[0].Err
		}},
		{"create-queue", `EXISTS (SELECT FROM queues WHERE name = q.name || '-new')`, func(e *enginetest.Broker, f fixture) error {
			return enginetest.ErrorOf(e.CreateQueue(ctx, queentype.NewQueue{Name: f.name + "-new", Partitions: 1, Options: queentype.TopicOptions()}))
		}},
		{"configure", `q.retry_limit = 9`, func(e *enginetest.Broker, f fixture) error {
			limit := 9
			return enginetest.ErrorOf(e.Configure(ctx, f.name, queentype.OptionsPatch{Merge: true, RetryLimit: &limit}))
		}},
		{"add-partitions", `q.partitions = 2`, func(e *enginetest.Broker, f fixture) error {
			return enginetest.ErrorOf(e.AddPartitions(ctx, f.name, 2, false))
		}},
		{"delete-queue", `q.id IS NULL`, func(e *enginetest.Broker, f fixture) error {
			return enginetest.ErrorOf(e.DeleteQueue(ctx, queentype.QueueRef{Name: f.name}))
		}},
	}
}

func (w standbyWrite) isApplied(t *testing.T, pool *pgxpool.Pool, f standbyFixture) (applied bool) {
	t.Helper()
	if err := pool.QueryRow(t.Context(), `SELECT `+w.applied+` FROM (SELECT) one
		LEFT JOIN queues q ON q.name = $1 AND q.deleted_at IS NULL
		LEFT JOIN log_partitions p ON p.queue_id = q.id AND p.number = 0`, f.name).Scan(&applied); err != nil {
		t.Errorf("%s: %v", f.name, err)
	}
	return applied
}

// cancelStandbyWaits keeps canceling commits that wait for the standby, as call
// timeouts would. Those commits become visible without being replicated.
func cancelStandbyWaits(t *testing.T, pool *pgxpool.Pool) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	wg.Go(func() {
		for ctx.Err() == nil {
			_, _ = pool.Exec(ctx, `SELECT count(pg_cancel_backend(pid)), pg_sleep(0.005) FROM pg_stat_activity WHERE wait_event = 'SyncRep'`)
		}
	})
	return func() { cancel(); wg.Wait() }
}

// Every kind of write is made once with the standby running, and is retried with the
// standby stopped. Only the former is acknowledged, and only it survives a promotion.
func TestNoWriteIsAcknowledgedWithoutTheStandby(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	primary := storetest.NewServer(t, "synchronous_standby_names='standby'")
	standby := primary.Standby(t, "standby")
	cfg := primary.Config(t, func(c *store.Config) {
		c.URL = fmt.Sprintf("host=%s,%s user=postgres dbname=postgres", primary.Dir, standby.Dir)
		c.AdminConns = 8
	})
	db := storetest.OpenConfig(t, cfg)
	pool, e := storetest.Pool(t, db), enginetest.Open(t, db)
	hasty := enginetest.Open(t, storetest.Open(t, db), func(c *queen.Config) { c.WriteTimeout, c.RetryMin = time.Second, 100*time.Millisecond })
	hasty.StartTasks("catalog") // so that it sees unconfirmed changes before their retries

	writes := standbyWrites(t)
	var kept, lost []standbyFixture
	for i, w := range writes {
		kept, lost = append(kept, newStandbyFixture(t, e, w.name+"-kept")), append(lost, newStandbyFixture(t, e, w.name))
		if err := w.run(e, kept[i]); err != nil {
			t.Fatalf("%s with the standby running: %v", w.name, err)
		}
	}
	claimed := newStandbyFixture(t, e, "claim")
	// The first pop decides the order of a group that a seek has created.
	enginetest.PopBatch(t, e, queentype.PopRequest{Queue: claimed.name, Group: claimed.name, Batch: 1, AutoAck: true, Wait: time.Minute})

	standby.Stop(t, "fast")
	stop := cancelStandbyWaits(t, pool)
	unconfirmed := func(what string, err error) {
		if !errors.Is(err, queentype.ErrOutcomeUnknown) && !errors.Is(err, queentype.ErrUnavailable) &&
			!errors.Is(err, store.ErrOutcomeUnknown) && !errors.Is(err, store.ErrUnavailable) {
			t.Errorf("%s without the standby: %v, want a retriable error", what, err)
		}
	}
	var wg sync.WaitGroup
	for i, w := range writes {
		wg.Go(func() {
			for deadline := time.Now().Add(time.Minute); !w.isApplied(t, pool, lost[i]); {
				if time.Now().After(deadline) {
					t.Errorf("%s did not reach the primary", w.name)
					return
				}
				unconfirmed(w.name, w.run(hasty, lost[i]))
			}
			unconfirmed("retry of "+w.name, w.run(hasty, lost[i]))
		})
	}
	claim := store.ClaimRequest{
		Group: claimed.name, Partitions: []int64{claimed.ack.PartitionID}, Most: 1, Batch: 1, MaxBytes: 1 << 20, Lease: [16]byte{1},
	}
	for range 2 {
		_, _, err := db.Claim(ctx, claim)
		unconfirmed("claim", err)
		unconfirmed("producer id", enginetest.ErrorOf(hasty.NewProducer(ctx)))
	}
	unconfirmed("write that returns no row", hasty.SetSubscription(ctx, "no such group", time.Unix(1, 0)))
	unconfirmed("replay that finds nothing", enginetest.ErrorOf(hasty.ReplayDeadLetters(ctx, queentype.DeadQuery{Queue: claimed.name, IDs: []int64{-1}})))
	wg.Wait()
	stop()

	poll, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	claim.Group, claim.Lease = "idle", [16]byte{2}
	if given, _, err := db.Claim(poll, claim); err != nil || len(given) != 0 {
		t.Errorf("an empty poll must not wait for the standby: %v, %v", given, err)
	}

	primary.Stop(t, "immediate")
	standby.Start(t)
	standby.Promote(t)
	pool.Reset()
	for _, sql := range []string{`ALTER SYSTEM SET synchronous_standby_names = ''`, `SELECT pg_reload_conf()`} {
		if _, err := pool.Exec(ctx, sql); err != nil {
			t.Fatal(err)
		}
	}
	for i, w := range writes {
		if !w.isApplied(t, pool, kept[i]) {
			t.Errorf("%s was acknowledged, and is gone after the promotion", w.name)
		}
		if w.isApplied(t, pool, lost[i]) {
			t.Errorf("%s reached a standby that was stopped", w.name)
		}
	}
	for _, broker := range []*enginetest.Broker{e, hasty} {
		whenServed(t, func() error { return enginetest.ErrorOf(broker.Groups(ctx)) })
	}
}
