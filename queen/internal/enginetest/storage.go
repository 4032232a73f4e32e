package enginetest

import (
	"errors"
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"

	"queenmq/queen"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

// StoredLog is a broker with manual maintenance, for tests of how the queue "q" is stored.
type StoredLog struct {
	*Broker
	T    *testing.T
	Pool *pgxpool.Pool
}

// OpenStoredLog is Open for a StoredLog.
func OpenStoredLog(t *testing.T, db *store.DB, change ...func(*queen.Config)) StoredLog {
	t.Helper()
	return StoredLog{Open(t, db, change...), t, storetest.Pool(t, db)}
}

// Must ends the test if there is an error.
func (l StoredLog) Must(errs ...error) {
	l.T.Helper()
	if err := errors.Join(errs...); err != nil {
		l.T.Fatal(err)
	}
}

// Want compares the default formats of two values.
func (l StoredLog) Want(got, want any) {
	l.T.Helper()
	if got, want := fmt.Sprint(got), fmt.Sprint(want); got != want {
		l.T.Fatalf("got %.500s, want %.500s", got, want)
	}
}

// Exec runs SQL.
func (l StoredLog) Exec(sql string, args ...any) {
	l.T.Helper()
	l.Must(ErrorOf(l.Pool.Exec(l.T.Context(), storetest.SQL(sql), args...)))
}

// Count returns the number of rows of a FROM clause.
func (l StoredLog) Count(from string) (n int) {
	l.T.Helper()
	l.Must(l.Pool.QueryRow(l.T.Context(), "SELECT count(*) FROM "+storetest.SQL(from)).Scan(&n))
	return n
}

// Rows lists the end offsets of the segments. A * marks a segment in an object.
func (l StoredLog) Rows() (rows string) {
	l.T.Helper()
	l.Must(l.Pool.QueryRow(l.T.Context(), `SELECT COALESCE(string_agg(end_offset || CASE substr(header, 1, 2) WHEN '\x0301' THEN '*' ELSE '' END,
		' ' ORDER BY partition_id, end_offset), '') FROM log_segments`).Scan(&rows))
	return rows
}

// Age makes the unmerged segments ten minutes old, a millisecond per offset apart.
func (l StoredLog) Age() {
	l.T.Helper()
	l.Exec(`UPDATE log_segments SET created_at = (SELECT min(created_at) FROM queues) - interval '10 minutes' + end_offset * interval '1 ms' WHERE merged_times IS NULL`)
}

// Merge merges and offloads what is due.
func (l StoredLog) Merge() {
	l.T.Helper()
	l.Must(l.Merger.MergeOnce(l.T.Context(), AnyPartition))
}

// Messages reads the default partition without the log cache.
func (l StoredLog) Messages() []queentype.StoredMessage {
	l.T.Helper()
	l.LogCache.InvalidateAll()
	return FetchAll(l.T, l.Broker, "q", "")
}

// DeleteBefore deletes the segments of partition 0 that end below an offset.
func (l StoredLog) DeleteBefore(offset int64) {
	l.T.Helper()
	l.Must(l.Truncate(l.T.Context(), []queentype.Truncation{{Partition: At("q", 0), Before: offset}})[0].Err, l.Retention.RetainOnce(l.T.Context()))
}

// DeadIDs returns the transaction ids of the dead letters.
func (l StoredLog) DeadIDs() (ids []string) {
	l.T.Helper()
	letters, _, err := l.DeadLetters(l.T.Context(), queentype.DeadQuery{Queue: "q"})
	l.Must(err)
	for _, d := range letters {
		ids = append(ids, string(d.Message.TransactionID))
	}
	return ids
}
