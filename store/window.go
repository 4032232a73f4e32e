package store

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"queenmq/store/internal/pgbinary"
)

// windowReadTimeout limits one call of ReadWindow.
const windowReadTimeout = 2 * time.Minute

// WindowRow holds the id hashes of one segment. Hashes is empty if the broker generated all the
// ids. Otherwise it has one element per offset, with the zero hash for a generated id. Hashes is
// valid only until the next row is read.
type WindowRow struct {
	Base, End int64
	CreatedAt time.Time
	Hashes    [][16]byte
}

// Window describes the snapshot that ReadWindow read: where the log ended, and at what time.
type Window struct {
	End   int64 // the last offset; -1 for an empty log
	At    time.Time
	Epoch int32 // the database epoch
}

// ReadWindow calls row for each log_txns row of a partition that ends above the offset after and
// was created within the given number of seconds. The rows come from one snapshot, oldest first. An
// error from row ends the read.
func (db *DB) ReadWindow(ctx context.Context, partition int64, seconds int32, after int64, row func(WindowRow) error) (Window, error) {
	var w Window
	err := db.long(ctx, "read dedup window", windowReadTimeout, func(ctx context.Context, conn *pgx.Conn) error {
		w.Epoch = incarnationOf(conn).Epoch
		rows, err := conn.Query(ctx, windowReadSQL.text, windowReadSQL.bind(namedArgs{{"partition", partition}, {"seconds", seconds}, {"after", after}})...)
		if err == nil {
			err = w.collect(rows, row)
		}
		return db.readError("read dedup window", conn, err)
	})
	if err != nil {
		return Window{}, err
	}
	return w, nil
}

// collect fills in w and calls row for each result row. For an empty window, the query returns one
// row with only the fields of w.
func (w *Window) collect(rows pgx.Rows, row func(WindowRow) error) error {
	defer rows.Close()
	var r WindowRow
	for rows.Next() {
		b := pgbinary.Row{Values: rows.RawValues()}
		w.End, w.At = b.Integer(-1), b.Time()
		if b.Values[0] == nil {
			continue
		}
		r.Base, r.End, r.CreatedAt = b.Integer(0), b.Integer(0), b.Time()
		r.Hashes = b.UUIDs(r.Hashes[:0])
		if b.Err != nil {
			return b.Err
		}
		if err := row(r); err != nil {
			return err
		}
	}
	return rows.Err()
}
