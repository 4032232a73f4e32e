//go:build long

package consume_test

import (
	"bytes"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// killAll makes a dead letter of each message of the queue q. The ids follow an order by offset o and partition p.
func (b broker) killAll(order string) {
	b.Exec(`SELECT dead_letters_add(jsonb_build_array(jsonb_build_object(
			'queue', q, 'partition', p, 'group', 'g', 'offset', o, 'failures', 1, 'reason', 'why')))
		FROM (SELECT x.queue_id q, x.id p, o FROM log_partitions x JOIN log_segments s ON s.partition_id = x.id,
		             generate_series(s.base_offset, s.end_offset) o ORDER BY ` + order + `) l`)
}

// fill pushes n messages with the ids id-0, id-1 and so on. Each request spreads over the partitions.
func (b broker) fill(n, partitions, perRequest int, value []byte) {
	msgs := make([]queentype.Message, n)
	for i := range msgs {
		msgs[i] = queentype.Message{Queue: "q", Partition: fmt.Sprint(i % partitions), ID: fmt.Append(nil, "id-", i), Value: value}
	}
	for request := range slices.Chunk(msgs, perRequest) {
		for _, pushed := range b.Push(b.T.Context(), request) {
			b.Must(pushed.Err)
		}
	}
}

func TestManyDeadLettersTakeFewQueries(t *testing.T) {
	t.Parallel()
	const n = 4000
	var calls atomic.Int64
	db := storetest.Intercept(t, storetest.Isolated(t), func([]byte) bool { calls.Add(1); return true })
	b, ctx := broker{enginetest.OpenStoredLog(t, db)}, t.Context()
	b.fill(n, 10, 500, []byte("1"))
	enginetest.PopBatch(t, b.Broker, queentype.PopRequest{Queue: "q", Group: "g"})
	b.Must(enginetest.ErrorOf(b.Seek(ctx, "g", "q", "", queentype.SeekTo{End: true})))
	b.killAll("o, p") // neighbors are in different segments
	calls.Store(0)

	last := queentype.DeadQuery{Queue: "q", TransactionID: []byte("id-3999")}
	page, err := b.ReplayDeadLetterPage(ctx, last, "")
	b.Must(err, page.Results[0].Err)
	b.Want([]any{len(page.Results), string(page.Results[0].Letter.Message.TransactionID), page.Remaining}, "[1 id-3999 0]")
	purged, err := b.PurgeDeadLetters(ctx, queentype.DeadQuery{Queue: "q", TransactionID: []byte("id-3998")})
	b.Want([]any{purged, err}, "[1 <nil>]")
	purged, err = b.PurgeDeadLetters(ctx, queentype.DeadQuery{Queue: "q"})
	b.Want([]any{purged, err, b.Count("dead_segments")}, []any{n - 2, nil, 1})
	if calls.Load() > n { // that includes the broker's polls
		t.Errorf("%d queries for two searches over %d dead letters", calls.Load(), n)
	}
}

// Messages that are decoded ahead of their turn use up the memory for a page.
func TestLargeDeadLettersAreListedInOrder(t *testing.T) {
	t.Parallel()
	b := broker{enginetest.OpenStoredLog(t, storetest.Isolated(t))}
	value := bytes.Repeat([]byte("v"), 200_000)
	b.fill(200, 2, 20, value)
	b.killAll("o % 5 DESC, o, p")
	var offsets, want []int64
	pages := 0
	for q := (queentype.DeadQuery{Queue: "q", SkipCount: true}); len(offsets) < 200; pages++ {
		letters, _, err := b.DeadLetters(t.Context(), q)
		b.Must(err)
		for _, l := range letters {
			m := l.Message
			b.Want([]any{string(m.TransactionID), len(m.Value)}, []any{fmt.Sprint("id-", 2*m.Offset+int64(m.Partition[0]-'0')), len(value)})
			offsets = append(offsets, m.Offset)
		}
		q.AfterID = letters[len(letters)-1].ID
	}
	b.Must(b.Pool.QueryRow(t.Context(), `SELECT array_agg(record_offset ORDER BY id) FROM dead_letters`).Scan(&want))
	b.Want([]any{slices.Equal(offsets, want), pages}, "[true 5]")
}
