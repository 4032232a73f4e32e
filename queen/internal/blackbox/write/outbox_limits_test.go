package write_test

import (
	"testing"

	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

func TestStoredRowsThatAreNowRefusedFailAndStopNoOthers(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	var a app
	a.T, a.Pool = t, storetest.Pool(t, db)
	// The first two rows are stored as 0.3.0 did it.
	a.Exec(`INSERT INTO outbox_pending (size, queue, headers, payload)
		SELECT 33 + length(h::text), 'wide', h, '1' FROM (SELECT jsonb_object_agg(n, '') h FROM generate_series(1, 10001) n) x;
		INSERT INTO outbox_pending (size, queue, payload) VALUES (33, '__consumer_offsets', '1');
		SELECT push('wide', '2', headers => jsonb_object_agg(n, '')) FROM generate_series(1, 10000) n;
		SELECT push('other', '3')`)
	read, err := db.ReadOutbox(t.Context(), store.OutboxQuery{RowsMax: 10, BytesMax: 500_000, HeadersMax: queentype.HeadersMax})
	a.Must(err)
	a.Want([]any{len(read.Rows), read.Rows[0].TooManyHeaders, len(read.Rows[0].Headers)}, "[2 true 0]") // the third is charged 640 KB

	a = openOutbox(t, db)
	a.Want([][]int{a.numbers("wide", queentype.DefaultPartition), a.numbers("other", queentype.DefaultPartition)}, "[[2] [3]]")
	a.drained("__consumer_offsets")
	a.Want(a.Count("outbox_failed WHERE reason LIKE '%more than 10000 headers%' AND payload = '1' AND headers ? '10001'"), 1)
	a.Want(a.Count("outbox_failed WHERE reason LIKE '%internal topic%'"), 1)
}
