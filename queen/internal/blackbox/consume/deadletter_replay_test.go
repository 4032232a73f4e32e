//go:build long

package consume_test

import (
	"strings"
	"testing"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

type broker struct{ enginetest.StoredLog }

// reject dead-letters all messages of a queue's next partition for a group.
func (b broker) reject(queue, group string) {
	b.T.Helper()
	popped := enginetest.PopBatch(b.T, b.Broker, queentype.PopRequest{Queue: queue, Group: group, Batch: 1000})
	enginetest.AckAll(b.T, b.Broker, popped, queentype.AckDead)
}

// replay returns one character per result: + for replayed, and - for an error.
func (b broker) replay(q queentype.DeadQuery) (outcomes string) {
	results, err := b.ReplayDeadLetters(b.T.Context(), q)
	if err != nil {
		b.T.Error(err)
	}
	for _, r := range results {
		if r.Err == nil {
			outcomes += "+"
		} else {
			outcomes += "-"
		}
	}
	return outcomes
}

func TestReplay(t *testing.T) {
	t.Parallel()
	ctx, b, kv := t.Context(), broker{enginetest.OpenStoredLog(t, storetest.Isolated(t))}, enginetest.KeyValue
	run := func(name string, test func(t *testing.T, q string)) {
		t.Run(name, func(t *testing.T) { b.T = t; test(t, name) })
	}
	run("compacted_topic", func(t *testing.T, q string) {
		enginetest.CompactedTopic(t, b.Broker, q)
		enginetest.AppendPairs(t, b.Broker, q, kv("k", "old"))
		b.reject(q, "")
		enginetest.AppendPairs(t, b.Broker, q, kv("k", "new"))
		enginetest.AppendPairs(t, b.Broker, q, kv("other", "1"))
		for len(enginetest.Contents(t, b.Broker, q)) > 2 {
			enginetest.CompactNow(t, b.Broker)
		}
		b.Want(b.replay(queentype.DeadQuery{Queue: q}), "+")
		b.Want(enginetest.Contents(t, b.Broker, q), "[1 k=new 2 other=1]")
		b.Want(describe(enginetest.PopBatch(t, b.Broker, queentype.PopRequest{Queue: q, Batch: 9})), "old1")
	})
	run("one_of_two_groups", func(t *testing.T, q string) {
		enginetest.DeadLetter(t, b.Broker, q, "mail", 1)
		b.reject(q, "audit")
		enginetest.PopBatch(t, b.Broker, queentype.PopRequest{Queue: q, Group: "billing", AutoAck: true})
		b.Want(b.replay(queentype.DeadQuery{Queue: q, Group: new("mail")}), "+")
		for _, group := range []string{"billing", "audit"} {
			got, err := b.Pop(ctx, queentype.PopRequest{Queue: q, Group: group})
			b.Want([]any{len(got), err}, "[0 <nil>]")
		}
		b.Want(string(enginetest.PopBatch(t, b.Broker, queentype.PopRequest{Queue: q, Group: "mail"}).Messages[0].TransactionID), "id-0")
		letters, _, err := b.DeadLetters(ctx, queentype.DeadQuery{Queue: q})
		b.Want([]any{len(letters), letters[0].Group, err, b.CatalogEnd(t, q)}, "[1 audit <nil> 1]")
	})
	run("lost_messages", func(t *testing.T, q string) {
		enginetest.DeadLetter(t, b.Broker, q, "lost", 103)
		b.Exec(`UPDATE dead_letters SET segment_end = NULL WHERE group_name = 'lost' AND record_offset < 100`)
		b.Want(b.replay(queentype.DeadQuery{Queue: q, Limit: 2}), "--++")
		b.Want(b.replay(queentype.DeadQuery{Queue: q, Limit: 100}), strings.Repeat("-", 100)+"+")
	})
	run("unreadable_message", func(t *testing.T, q string) {
		enginetest.DeadLetter(t, b.Broker, q, "", 1)
		b.Exec(`UPDATE dead_segments SET header = '' WHERE partition_id = (SELECT max(id) FROM log_partitions)`)
		enginetest.PushOne(t, b.Broker, q, "readable")
		b.reject(q, "")
		b.Want(b.replay(queentype.DeadQuery{Queue: q, Limit: 1}), "-+")
	})
	run("fits_only_compressed", func(t *testing.T, q string) {
		const gzip, size = 1, 2 << 20
		enginetest.CreateTopic(t, b.Broker, q, 1)
		enginetest.AppendBatch(t, b.Broker, enginetest.At(q, 0), enginetest.PairsBatch(t, gzip, kv("k", strings.Repeat("x", size))))
		b.reject(q, "")
		b.Want(b.replay(queentype.DeadQuery{Queue: q}), "+")
		b.Want(len(enginetest.PopBatch(t, b.Broker, queentype.PopRequest{Queue: q}).Messages[0].Value), size)
	})
}
