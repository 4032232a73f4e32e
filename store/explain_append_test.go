package store_test

import (
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"

	"queenmq/store"
)

// explainedAppend returns a call that reaches every statement of append under the default options. It
// searches for an earlier attempt, checks a producer, and searches for hashes, generated ids and suspect spans.
func explainedAppend(partition, next int64) []store.Segment {
	part := store.Part{Bytes: 4, Batches: 1, Span: 2, Records: 2, Producer: -1}
	producer := part
	producer.Producer, producer.BaseSequence = 1, 1
	return []store.Segment{{
		Partition: partition, Known: max(next-10, 0), IDHi: 9, IDLo: 9, Window: 3600, Verified: max(next-20, -1),
		Header: make([]byte, 64), Data: []byte("12345678"), Parts: []store.Part{part, producer},
		Hashes:   [][16]byte{{1}, {2}, {3}, {4}},
		UIDs:     []store.UID{{Index: 0, Hi: 1, Lo: 1}},
		Suspects: []store.Suspect{{From: 1, To: 2, IDs: []int32{0}}},
	}}
}

// explainQueueWide reaches the other statements. One transaction stores ids beside a plain batch and a
// refused one, and a second sends them to another partition.
func explainQueueWide(t *testing.T, w *watch, pool *pgxpool.Pool, queue int64, p []int64, full bool) error {
	exec(t, pool, `UPDATE queues SET dedup_source = 'header:id', dedup_queue_wide = true, dedup_until_completed = true`)
	defer exec(t, pool, `UPDATE queues SET dedup_source = 'none', dedup_queue_wide = false, dedup_until_completed = false`)
	if full {
		exec(t, pool, `INSERT INTO dedup_index SELECT $1, md5(n::text)::uuid, 0, n, now() FROM generate_series(1, 20000) n`, queue)
		exec(t, pool, `ANALYZE dedup_index`)
	}
	for i, id := range []string{"holder", "waiter"} {
		producer := int64(2000 + i)
		exec(t, pool, `INSERT INTO transactional_ids (id, producer_id, state, timeout_ms, started_at) VALUES ($1, $2, 'Ongoing', 1000, now())`, []byte(id), producer)
		exec(t, pool, `INSERT INTO transaction_partitions VALUES ($1, 0, $2)`, producer, p[i])
		s := explainedAppend(p[i], 0)[0]
		refused := store.Part{Bytes: 4, Batches: 1, Span: 1, Records: 1, Producer: 3000, TransactionalID: "unknown"}
		s.Parts[1].Producer, s.Parts[1].TransactionalID, s.UIDs = producer, id, nil
		s.Parts, s.Header, s.Data = append(s.Parts, refused), make([]byte, 96), []byte("123456789012")
		s.Hashes = [][16]byte{{11}, {12}, {13}, {14}, {15}}
		sql, args := store.AppendCall([]store.Segment{s}, true)
		if err := w.exec(sql, args...); err != nil {
			return err
		}
	}
	if n := query[int](t, pool, `SELECT count(*) FROM transaction_waits`); n != 1 {
		t.Errorf("%d transactions wait, want 1", n)
	}
	return nil
}
