package consume_test

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/httptxn"
	"queenmq/queen/internal/logtest"
	"queenmq/store/storetest"
)

type broker struct{ enginetest.StoredLog }

// reject dead-letters all messages of a queue's next partition for a group.
func (b broker) reject(queue, group string) {
	b.T.Helper()
	popped := enginetest.PopBatch(b.T, b.Broker, queen.PopRequest{Queue: queue, Group: group, Batch: 1000})
	enginetest.AckAll(b.T, b.Broker, popped, queen.AckDead)
}

// begin writes a key in a new Kafka transaction, and returns a function that ends it.
func (b broker) begin(queue, key string) (end func(commit bool)) {
	ctx := b.T.Context()
	p := queen.TxnProducer{TransactionalID: key, Producer: queen.ProducerID{ID: -1, Epoch: -1}}
	var err error
	p.Producer, err = b.InitTxnProducer(ctx, p, 10*time.Minute)
	b.Must(err)
	batch := logtest.EncodeBatch(b.T, logtest.CodecNone, []kmsg.Record{{Key: []byte(key), Value: []byte("new")}}, func(r *kmsg.RecordBatch) {
		r.Attributes, r.ProducerID, r.ProducerEpoch, r.FirstSequence = 0x10, p.Producer.ID, p.Producer.Epoch, 0
	})
	item := queen.AppendItem{Partition: enginetest.At(queue, 0), Batch: batch, TransactionalID: key, TxnV2: true}
	b.Must(enginetest.ErrorOf(b.Append(ctx, []queen.AppendItem{item})[0].Result(ctx)))
	return func(commit bool) {
		b.Must(enginetest.ErrorOf(b.EndTxn(ctx, queen.TxnEnd{TxnProducer: p, Commit: commit, V2: true})))
	}
}

// replay returns one character per result: + for replayed, s for superseded and - for other errors.
func (b broker) replay(q queen.DeadQuery) (outcomes string) {
	results, err := b.ReplayDeadLetters(b.T.Context(), q)
	if err != nil {
		b.T.Error(err)
	}
	for _, r := range results {
		switch {
		case r.Err == nil:
			outcomes += "+"
		case errors.Is(r.Err, queen.ErrSuperseded):
			outcomes += "s"
		default:
			outcomes += "-"
		}
	}
	return outcomes
}

//tier:gate
func TestReplay(t *testing.T) {
	t.Parallel()
	ctx, b, kv := t.Context(), broker{enginetest.OpenStoredLog(t, storetest.Isolated(t))}, enginetest.KeyValue
	run := func(name string, test func(t *testing.T, q string)) {
		t.Run(name, func(t *testing.T) { b.T = t; test(t, name) })
	}
	run("newer_value", func(t *testing.T, q string) {
		enginetest.CompactedTopic(t, b.Broker, q)
		enginetest.AppendPairs(t, b.Broker, q, kv("k", "old"), kv("deleted", "old"), kv("twice", "1"), kv("twice", "2"))
		b.reject(q, "")
		enginetest.AppendPairs(t, b.Broker, q, kv("k", "new"), kv("deleted", ""))
		b.Want(b.replay(queen.DeadQuery{Queue: q}), "sss+")
		b.Want(b.replay(queen.DeadQuery{Queue: q, Limit: 1, Force: true}), "+")
		b.Want(enginetest.Contents(t, b.Broker, q)[6:], "[6 twice=2 7 k=old]")
	})
	run("expired_tombstone", func(t *testing.T, q string) {
		enginetest.CompactedTopic(t, b.Broker, q, func(o *queen.QueueOptions) { o.TombstoneRetentionMs = 0 })
		enginetest.AppendPairs(t, b.Broker, q, kv("k", "old"))
		b.reject(q, "")
		enginetest.AppendPairs(t, b.Broker, q, kv("k", ""))
		enginetest.AppendPairs(t, b.Broker, q, kv("other", "1"))
		for len(enginetest.Contents(t, b.Broker, q)) > 1 {
			enginetest.CompactNow(t, b.Broker)
		}
		b.Want(b.replay(queen.DeadQuery{Queue: q}), "s")
	})
	run("grown_topic", func(t *testing.T, q string) {
		enginetest.CompactedTopic(t, b.Broker, q)
		enginetest.AppendPairs(t, b.Broker, q, kv("k", "old"), kv("other", "old"))
		b.reject(q, "")
		b.Must(enginetest.ErrorOf(b.AddPartitions(ctx, q, 7, false)))
		b.Want(b.Push(ctx, []queen.Message{{Queue: q, Key: []byte("k")}})[0].Partition != "0", true)
		b.Want(b.replay(queen.DeadQuery{Queue: q}), "s+")
	})
	run("open_transaction", func(t *testing.T, q string) {
		enginetest.CompactedTopic(t, b.Broker, q)
		enginetest.AppendPairs(t, b.Broker, q, kv("aborts", "old"), kv("commits", "old"), kv("other", "old"))
		b.reject(q, "")
		endAborts, endCommits := b.begin(q, "aborts"), b.begin(q, "commits")
		b.Want(b.replay(queen.DeadQuery{Queue: q, Limit: 2}), "--+") // "s" would advise a purge
		endAborts(false)
		endCommits(true)
		b.Want(b.replay(queen.DeadQuery{Queue: q}), "+s")
	})
	run("dedup_source", func(t *testing.T, q string) {
		b.Must(enginetest.ErrorOf(b.Configure(ctx, q, queen.OptionsPatch{Merge: true, DedupSource: new("key")})))
		b.Must(b.Push(ctx, []queen.Message{{Queue: q, Key: []byte("k")}})[0].Err)
		b.reject(q, "")
		b.Want(b.replay(queen.DeadQuery{Queue: q}), "+")
		b.Want(b.CatalogEnd(t, q), 2)
	})
	run("racing_write", func(t *testing.T, q string) {
		other := enginetest.Open(t, storetest.OpenConfig(t, b.DB.Config()), func(c *queen.Config) { c.Broker.ID = -1 })
		enginetest.CompactedTopic(t, b.Broker, q)
		enginetest.AppendPairs(t, b.Broker, q, kv("k", "old"))
		b.reject(q, "")
		tx, err := b.Pool.Begin(ctx) // stops the replay between its scan and its append
		b.Must(err, enginetest.ErrorOf(tx.Exec(ctx, `INSERT INTO kv SELECT 'queen.replayed', max(id), '', 0, now(), now() FROM dead_letters`)))
		got := make(chan string)
		go func() { got <- b.replay(queen.DeadQuery{Queue: q}) }()
		for blocked := 0; blocked == 0; {
			blocked = b.Count("pg_stat_activity WHERE " + strconv.Itoa(int(tx.Conn().PgConn().PID())) + " = ANY (pg_blocking_pids(pid))")
		}
		enginetest.AppendPairs(t, other, q, kv("k", "new"))
		b.Must(tx.Rollback(ctx))
		b.Want(<-got, "s")
	})
	run("busy_partition", func(t *testing.T, q string) {
		enginetest.CompactedTopic(t, b.Broker, q)
		enginetest.AppendPairs(t, b.Broker, q, kv("k", "old"))
		defer enginetest.PartitionFaults["failing"](b.StoredLog, q, "0")() // an overtaken attempt must not write
		overtaken := func(context.Context) (int64, error) { return 0, nil }
		_, err := b.DLQ.Transactions().Replay(ctx, []queen.Message{{Queue: q, Key: []byte("k")}}, nil, httptxn.ReplayChecks{Log: overtaken})
		if !errors.Is(err, queen.ErrUnavailable) || !strings.Contains(err.Error(), "another broker") {
			t.Errorf("error is %v, want a retriable one that names the cause", err)
		}
	})
	run("two_groups", func(t *testing.T, q string) {
		enginetest.CompactedTopic(t, b.Broker, q)
		enginetest.AppendPairs(t, b.Broker, q, kv("k", "v"))
		b.reject(q, "a")
		b.reject(q, "b")
		b.Want(b.replay(queen.DeadQuery{Queue: q}), "++")
		b.Want(b.CatalogEnd(t, q), 2)
	})
	run("two_groups_at_once", func(t *testing.T, q string) {
		enginetest.DeadLetter(t, b.Broker, q, "a", 5)
		b.reject(q, "b")
		var wg sync.WaitGroup
		for _, group := range []string{"a", "b"} {
			wg.Go(func() { b.replay(queen.DeadQuery{Queue: q, Group: &group}) })
		}
		wg.Wait()
		b.Want(b.replay(queen.DeadQuery{Queue: q}), "")
		b.Want(b.CatalogEnd(t, q), 10)
	})
	run("lost_messages", func(t *testing.T, q string) {
		enginetest.DeadLetter(t, b.Broker, q, "lost", 103)
		b.Exec(`UPDATE dead_letters SET segment_end = NULL WHERE group_name = 'lost' AND record_offset < 100`)
		b.Want(b.replay(queen.DeadQuery{Queue: q, Limit: 2}), "--++")
		b.Want(b.replay(queen.DeadQuery{Queue: q, Limit: 100}), strings.Repeat("-", 100)+"+")
	})
	run("unreadable_message", func(t *testing.T, q string) {
		enginetest.DeadLetter(t, b.Broker, q, "", 1)
		b.Exec(`UPDATE dead_segments SET header = '' WHERE partition_id = (SELECT max(id) FROM log_partitions)`)
		enginetest.PushOne(t, b.Broker, q, "readable")
		b.reject(q, "")
		b.Want(b.replay(queen.DeadQuery{Queue: q, Limit: 1}), "-+")
	})
	run("fits_only_compressed", func(t *testing.T, q string) {
		const gzip, size = 1, 2 << 20
		enginetest.CreateTopic(t, b.Broker, q, 1)
		enginetest.AppendBatch(t, b.Broker, enginetest.At(q, 0), enginetest.PairsBatch(t, gzip, kv("k", strings.Repeat("x", size))))
		b.reject(q, "")
		b.Want(b.replay(queen.DeadQuery{Queue: q}), "+")
		b.Want(len(enginetest.FetchFrom(t, b.Broker, q, "0", 1)[0].Value), size)
	})
}

// With a query for each, a request would time out before it got past some thousands of them.
func TestReplayPassesSupersededLettersWithoutQueries(t *testing.T) {
	t.Parallel()
	proxy, db := enginetest.OpenThroughProxy(t)
	b := broker{enginetest.OpenStoredLog(t, db, enginetest.ManualMaintenance)}
	enginetest.CompactedTopic(t, b.Broker, "t")
	const letters = 300
	enginetest.AppendPairs(t, b.Broker, "t", slices.Repeat([]enginetest.Pair{enginetest.KeyValue("k", "v")}, letters)...)
	b.reject("t", "")
	markerCalls := proxy.Watch("queen.replayed")
	b.Want(b.replay(queen.DeadQuery{Queue: "t", Limit: 1}), "s+")
	if n := markerCalls(); n > letters/10 {
		t.Errorf("%d calls for the markers of %d dead letters", n, letters)
	}
}
