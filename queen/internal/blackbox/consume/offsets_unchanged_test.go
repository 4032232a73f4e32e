//go:build long

package consume_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/groups"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

// repeater is the Kafka group "g", which commits all partitions of "q" each time. Partition 0 has five records.
type repeater struct {
	enginetest.StoredLog
	proxy   *enginetest.Proxy
	fence   store.Fence
	cursors []queentype.Cursor
}

func newRepeater(t *testing.T, partitions int) *repeater {
	proxy, db := enginetest.OpenThroughProxy(t)
	r := &repeater{StoredLog: enginetest.OpenStoredLog(t, db), proxy: proxy}
	r.fence = r.Coordinator("g").Fence
	enginetest.CreateTopic(t, r.Broker, "q", partitions)
	enginetest.AppendBatch(t, r.Broker, enginetest.At("q", 0), enginetest.KafkaBatch(t, 5))
	for n := range partitions {
		r.cursors = append(r.cursors, queentype.Cursor{Partition: enginetest.At("q", int32(n)), Epoch: -1})
	}
	r.wantWrites("the first commit", partitions)
	return r
}

// withRepeaters runs a test with commits that take the fast path, and with larger ones.
func withRepeaters(t *testing.T, test func(*testing.T, *repeater)) {
	t.Parallel()
	for _, partitions := range []int{4, groups.FastRowsMax + 3} {
		t.Run(fmt.Sprint(partitions), func(t *testing.T) { test(t, newRepeater(t, partitions)) })
	}
}

func (r *repeater) commit(cursors ...queentype.Cursor) error {
	results, err := r.CommitOffsets(r.T.Context(), "g", r.fence, cursors)
	for _, c := range results {
		err = errors.Join(err, c.Err)
	}
	return err
}

// wantWrites commits twice. The first commit must lock or write n cursors, and the second none.
func (r *repeater) wantWrites(after string, n int) {
	r.T.Helper()
	const versions = `SELECT concat_ws(' ', partition_id, xmin, xmax) FROM cursors`
	for i, want := range []int{n, 0} {
		var before []string
		var got int
		r.Must(r.Pool.QueryRow(r.T.Context(), `SELECT ARRAY(`+versions+`)`).Scan(&before), r.commit(r.cursors...))
		r.Must(r.Pool.QueryRow(r.T.Context(), `SELECT count(*) FROM (`+versions+` EXCEPT SELECT unnest($1::text[])) v`, before).Scan(&got))
		if got != want {
			r.T.Fatalf("%s: commit %d locked or wrote %d cursors, want %d", after, i+1, got, want)
		}
	}
	r.wantStored()
}

func (r *repeater) first() queentype.Cursor {
	got, err := r.FetchOffsets(r.T.Context(), "g", []queentype.PartitionRef{r.cursors[0].Partition})
	r.Must(err)
	return got[0]
}

func (r *repeater) wantStored() {
	r.T.Helper()
	got, want := r.first(), r.cursors[0]
	r.Want([]any{got.Offset, got.Epoch, got.Metadata}, []any{want.Offset, want.Epoch, want.Metadata})
}

func (r *repeater) pass(d time.Duration) {
	storetest.NewClock(r.T, r.DB).Advance(d)
}

func TestUnchangedOffsetsOfALargeCommitAreNotWritten(t *testing.T) {
	t.Parallel()
	r := newRepeater(t, groups.CommitRowsMax+400)
	r.cursors[0].Offset, r.cursors[groups.CommitRowsMax].Metadata = 1, "m"
	r.wantWrites("two changes", 2)
}

func TestUnchangedOffsetsAreToldFromEachChange(t *testing.T) {
	withRepeaters(t, func(t *testing.T, r *repeater) {
		ctx, c := t.Context(), &r.cursors[0]
		seek := func(offset int64) {
			id := enginetest.Query[int64](t, r.DB, `SELECT id FROM log_partitions WHERE number = 0`)
			row := store.CursorRow{Partition: id, Offset: offset, Epoch: c.Epoch, Metadata: []byte(c.Metadata)}
			r.Must(enginetest.ErrorOf(r.DB.Seek(ctx, 0, "g", nil, []store.CursorRow{row})))
		}
		for _, change := range []struct {
			name string
			make func()
		}{
			{"an offset beyond the end", func() { c.Offset = 6; r.Must(r.commit(r.cursors...)); c.Offset = 5 }},
			{"another offset", func() { c.Offset = 2 }},
			{"metadata", func() { c.Metadata = "m" }},
			{"a leader epoch", func() { c.Epoch = 0 }},
			{"a lease", func() {
				enginetest.PopBatch(t, r.Broker, queentype.PopRequest{Queue: "q", Group: "g", Lease: time.Hour})
			}},
			{"a seek", func() { seek(4) }},
			{"a seek to the same offset", func() { seek(c.Offset) }},
			{"that seek at an older broker", func() { r.Exec(`UPDATE cursors SET kafka = false WHERE next_offset > 0`) }},
			{"a deletion", func() {
				r.Must(enginetest.ErrorOf(r.DeleteOffsets(ctx, "g", r.fence, []queentype.PartitionRef{c.Partition})))
			}},
		} {
			change.make()
			r.wantWrites(change.name, 1)
		}
		r.pass(time.Hour)
		r.wantWrites("an hour", len(r.cursors))

		twice := append([]queentype.Cursor{{Partition: c.Partition, Offset: 1}}, r.cursors...)
		r.Must(r.commit(twice...), r.commit(twice...))
		r.wantStored()
	})
}

func TestUnchangedOffsetsAreRefusedLikeOthers(t *testing.T) {
	withRepeaters(t, func(_ *testing.T, r *repeater) {
		before := r.first().CommittedAt
		r.Exec(`UPDATE group_slots SET epoch = epoch + 1`)
		r.Want(errors.Is(r.commit(r.cursors...), queentype.ErrNotCoordinator), true)
		r.Want(r.first().CommittedAt, before)
		r.fence.Epoch++
		r.wantWrites("a takeover", len(r.cursors))
		r.Exec(`UPDATE queues SET deleted_at = now()`)
		r.Want(errors.Is(r.commit(r.cursors...), queentype.ErrUnknownQueue), true)
	})
}

func TestUnchangedOffsetsDefeatEarlierWrites(t *testing.T) {
	withRepeaters(t, func(t *testing.T, r *repeater) {
		ctx := t.Context()
		older := queentype.Cursor{Partition: r.cursors[0].Partition, Offset: 3, Epoch: -1, Metadata: "the older commit"}

		deliver := r.proxy.Delay(t, older.Metadata)
		r.Want(r.commit(older) != nil, true)
		r.wantWrites("an unknown outcome", len(r.cursors))
		deliver()
		r.wantStored()

		id, err := r.InitTxnProducer(ctx, queentype.TxnProducer{TransactionalID: "t", Producer: queentype.ProducerID{ID: -1, Epoch: -1}}, time.Minute)
		producer := queentype.TxnProducer{TransactionalID: "t", Producer: id}
		r.Must(err)

		// This write is in flight while it waits for its transactional id, and then it is pending.
		tx, err := r.Pool.Begin(ctx)
		r.Must(err)
		defer func() { _ = tx.Rollback(ctx) }()
		r.Must(enginetest.ErrorOf(tx.Exec(ctx, `SELECT FROM transactional_ids FOR UPDATE`)))
		done := make(chan error, 1)
		send := func() {
			done <- enginetest.ErrorOf(r.CommitTxnOffsets(ctx, producer, "g", r.fence, []queentype.Cursor{older}, true))
		}
		end := func() {
			ended, err := r.EndTxn(ctx, queentype.TxnEnd{TxnProducer: producer, Commit: true, V2: true})
			r.Must(err)
			producer.Producer = ended.Producer
			r.wantStored()
		}
		go send()
		r.UntilBlocked(t)
		r.Must(r.commit(r.cursors...), tx.Rollback(ctx), <-done)
		end()

		send()
		r.Must(<-done, r.commit(r.cursors...))
		end()
	})
}

func TestUnchangedOffsetsCountAsCommitted(t *testing.T) {
	withRepeaters(t, func(t *testing.T, r *repeater) {
		const retention = 10 * time.Minute
		expire := func() int {
			r.Must(r.GroupsSeen(t.Context(), nil, retention))
			n, err := r.ExpireOffsets(t.Context(), "g", r.fence, queentype.Expiry{Age: retention, Seen: retention})
			r.Must(err)
			return n
		}
		r.cursors = r.cursors[:len(r.cursors)-1]
		r.wantWrites("a new assignment", len(r.cursors))
		r.pass(retention)
		before := r.first().CommittedAt
		r.wantWrites("the retention", 0)
		r.Want(r.first().CommittedAt.Sub(before) >= retention, true)
		r.Want(r.Count(storetest.SQL(`offset_lag(ARRAY(SELECT id FROM queues), '{0}', '{1000}', true, '{}', '{}')
			WHERE committed_at > now() - interval '10 minutes'`)), len(r.cursors))
		r.Want(expire(), 1) // the partition that the group has left
		r.pass(retention)
		r.Want(expire(), len(r.cursors))
		r.Want(r.Count(`repeated_commits`), 0)
	})
}

func TestUnchangedOffsetsDoNotExpireDuringTheirCommit(t *testing.T) {
	t.Parallel()
	ctx, r := t.Context(), newRepeater(t, 2)
	r.pass(10 * time.Minute)
	tx, err := r.Pool.Begin(ctx)
	r.Must(err)
	defer func() { _ = tx.Rollback(ctx) }()
	r.Must(enginetest.ErrorOf(tx.Exec(ctx, storetest.SQL(`
		SELECT offsets_commit('g', $1, $2, 100, array_agg(partition_id), '{0,0}', '{-1,-1}', '{"",""}', true, NULL, min(commit_set), 1) FROM cursors`),
		r.fence.Slot, r.fence.Epoch)))
	done := make(chan error, 1)
	go func() {
		done <- enginetest.ErrorOf(r.ExpireOffsets(ctx, "g", r.fence, queentype.Expiry{Age: 10 * time.Minute}))
	}()
	poll.Until(t, "the expiry to wait or end", func() bool {
		return len(done) > 0 || r.Count(`pg_stat_activity WHERE datname = current_database() AND wait_event = 'advisory'`) > 0
	})
	r.Must(tx.Commit(ctx), <-done)
	r.wantStored()
}
