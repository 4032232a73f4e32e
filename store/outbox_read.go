package store

import (
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// OutboxCursor marks the outbox rows that were already read: those that are below an id and
// were visible in a snapshot. The zero value marks none.
//
// An id alone would skip a row that commits late. Without a cursor, each poll would step over
// all the deleted rows that an old snapshot keeps from vacuum.
type OutboxCursor struct {
	epoch   int32   // ids and transactions mean nothing in another database epoch
	from    int64   // the lowest id to scan
	xmax    int64   // the snapshot saw no transaction from this one on,
	running []int64 // and none of these
	span    int64   // the most ids that one read scans; 0 is unlimited
}

// outboxSpanAfterTimeout is a number of deleted rows that a read can always step over in time.
const outboxSpanAfterTimeout = 250_000

// CaughtUp reports whether every row in the cursor's snapshot was read.
func (c OutboxCursor) CaughtUp() bool { return c.from == math.MaxInt64 }

// Rewind returns a cursor that also reads the rows from id on.
func (c OutboxCursor) Rewind(id int64) OutboxCursor {
	c.from = min(c.from, id)
	return c
}

// Merge returns a cursor that reads every row that either cursor would read.
func (c OutboxCursor) Merge(other OutboxCursor) OutboxCursor {
	if c.epoch != other.epoch {
		return OutboxCursor{}
	}
	c.xmax, c.running = min(c.xmax, other.xmax), slices.Concat(c.running, other.running)
	return c.Rewind(other.from)
}

// OutboxQuery selects outbox rows.
type OutboxQuery struct {
	After OutboxCursor
	// Queues lists the queues to skip, or with Only, the queues to read.
	Queues            []string
	Only              bool
	RowsMax, BytesMax int // the first row may exceed BytesMax
	HeadersMax        int // unless 0, a row with more headers is returned as TooManyHeaders
}

// OutboxRow is a message that was pushed from SQL. Nil is NULL.
type OutboxRow struct {
	ID                          int64
	Queue, Partition            string
	TransactionID, Key, Payload []byte
	Headers                     map[string]*string
	TooManyHeaders              bool // Headers and Payload were not read
}

// OutboxEpoch is a period in which an outbox id names one row. It ends with the database epoch,
// because the ids of lost commits are used again.
type OutboxEpoch struct {
	database int32
}

// OutboxBatch is the result of ReadOutbox.
type OutboxBatch struct {
	Epoch OutboxEpoch // in which the row ids are valid
	Rows  []OutboxRow // in publishing order
	Next  OutboxCursor
	Used  bool // the outbox has had a row, now or earlier
}

// ReadOutbox returns the first rows after a cursor. Next is valid even with an error.
func (db *DB) ReadOutbox(ctx context.Context, q OutboxQuery) (OutboxBatch, error) {
	var next OutboxCursor
	var used bool
	scan := func(row pgx.CollectableRow) (r OutboxRow, err error) {
		var from, xmax *int64
		var running []int64
		err = row.Scan(&r.ID, &r.Queue, &r.Partition, &r.TransactionID, &r.Key, &r.Headers, &r.Payload, &r.TooManyHeaders, &from, &xmax, &running, &used)
		if err == nil && from != nil {
			next = OutboxCursor{from: *from, xmax: *xmax, running: running}
		}
		return r, err
	}
	c := q.After
	rows, epoch, err := queryWithEpoch(ctx, db, outboxReadSQL, namedArgs{
		{"from", c.from},
		{"xmax", c.xmax},
		{"running", c.running},
		{"span", orNull(c.span)},
		{"queues", append([]string{}, q.Queues...)},
		{"only", q.Only},
		{"limit", q.RowsMax},
		{"bytes", q.BytesMax},
		{"headers_max", orNull(q.HeadersMax)},
	}, scan)
	var pe *pgconn.PgError
	switch {
	case errors.As(err, &pe) && pe.Code == "57014":
		// A huge transaction or a huge number of deleted rows would time out again.
		return OutboxBatch{Next: OutboxCursor{span: outboxSpanAfterTimeout}}, err
	case err != nil:
		return OutboxBatch{Next: c}, err
	case c.from > 0 && c.epoch != epoch:
		return OutboxBatch{}, nil
	}
	next.epoch = epoch
	if !next.CaughtUp() {
		next.span = c.span
	}
	return OutboxBatch{Epoch: OutboxEpoch{database: epoch}, Rows: rows[1:], Next: next, Used: used}, nil
}

// OutboxBacklog counts the messages that were pushed from SQL and are not in the log.
type OutboxBacklog struct {
	Pending   int64
	OldestAge time.Duration // since the oldest pending message was pushed
	Failed    int64
}

// OutboxBacklog counts the rows of the outbox.
func (db *DB) OutboxBacklog(ctx context.Context) (OutboxBacklog, error) {
	return only(query[OutboxBacklog](ctx, db, outboxBacklogSQL, nil))
}

// FindInOutbox returns the last outbox row from from to to that may give a queue a message with an id, or ErrNotFound.
func (db *DB) FindInOutbox(ctx context.Context, queue string, id []byte, from, to int64) (int64, error) {
	return only(query[int64](ctx, db, outboxFindSQL, namedArgs{{"queue", queue}, {"id", id}, {"from", from}, {"to", to}}))
}

// Rejection says why a queue has not stored a message from SQL or from a timer.
type Rejection struct {
	Reason   string
	Row      int64   // of the view outbox_failed
	TimerKey *string // nil unless it is a timer
}

// FindRejection returns why a queue has rejected the outbox row or the due timer that has an id, or ErrNotFound.
func (db *DB) FindRejection(ctx context.Context, queue string, id []byte) (Rejection, error) {
	return only(query[Rejection](ctx, db, idRejectedSQL, namedArgs{{"queue", queue}, {"id", id}}))
}

// RemainingInOutbox returns those of the ids whose outbox rows still exist.
func (db *DB) RemainingInOutbox(ctx context.Context, ids []int64) ([]int64, error) {
	return query[int64](ctx, db, outboxRemainingSQL, namedArgs{{"ids", ids}})
}

// OutboxHorizon lists the transactions that can have rows for a queue in the outbox, now or later.
type OutboxHorizon struct {
	Epoch int32   // the database epoch of the transaction ids
	Since int64   // this one and all later ones
	Open  []int64 // and these
}

// OutboxKeys is the result of LastInOutbox.
type OutboxKeys struct {
	OutboxHorizon
	Last int64 // the id of the row, or 0
}

// LastInOutbox finds the last outbox row up to last that has one of the keys in a queue. Nil stands for all keys.
// h is zero, or the horizon that an earlier call has returned for the queue.
func (db *DB) LastInOutbox(ctx context.Context, queue string, keys [][]byte, last int64, h OutboxHorizon) (OutboxKeys, error) {
	return only(query[OutboxKeys](ctx, db, outboxKeysSQL, namedArgs{
		{"queue", queue}, {"keys", keys}, {"last", last}, {"since", h.Since}, {"epoch", h.Epoch}, {"open", h.Open},
	}))
}
