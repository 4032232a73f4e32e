package store

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"queenmq/store/internal/pgbinary"
)

// FitsFastPath reports whether AppendFast can store the segment, if its partition still ends at
// Known. It must need no search for duplicates, and each producer's batches must be consecutive.
func (s *Segment) FitsFastPath() bool {
	if len(s.Parts) == 0 || len(s.Withheld)+len(s.Suspects)+len(s.TTLs) > 0 {
		return false
	}
	for i := range s.Parts {
		p := &s.Parts[i]
		if p.Answered || p.Records == 0 || p.TransactionalID != "" && (s.Source == "" || p.Producer < 0) {
			return false
		}
		// The fast path lets a producer start only at sequence 0.
		if p.Producer >= 0 && (p.Follows && p.BaseSequence == 0 || !s.continuesSequence(i)) {
			return false
		}
	}
	return s.Window == 0 || len(s.Hashes) == 0 || s.Verified >= s.Known-1 && !s.mayRepeat()
}

// transactionalWithSource reports whether the segment has a transactional part for a queue with a dedup source.
func (s *Segment) transactionalWithSource() bool {
	return s.Source != "none" && slices.ContainsFunc(s.Parts, func(p Part) bool { return p.TransactionalID != "" })
}

// continuesSequence reports whether a part follows its producer's previous part, if there is one.
func (s *Segment) continuesSequence(part int) bool {
	p := &s.Parts[part]
	for i := part - 1; i >= 0; i-- {
		if before := &s.Parts[i]; before.Producer == p.Producer {
			return before.ProducerEpoch == p.ProducerEpoch && before.TransactionalID == p.TransactionalID &&
				(before.lastSequence()+1)&math.MaxInt32 == p.BaseSequence
		}
	}
	return true
}

// AppendFast is a cheaper Append for segments that fit the fast path. Each result is SegmentStored
// or SegmentSkipped. After ErrOutcomeUnknown, retry with Append, which finds the segments that were stored.
//
// Only a call with a transactional part waits for a locked partition, and only briefly. It may also store a
// segment beyond Known, because any broker can write a transaction's markers.
func (db *DB) AppendFast(ctx context.Context, segs []Segment) ([]SegmentResult, error) {
	conn, err := db.acquire(ctx, appendFastSQL)
	if err != nil {
		return nil, err
	}
	defer conn.Release()
	epoch := incarnationOf(conn.Conn()).Epoch
	res := make([]SegmentResult, len(segs))
	for i := range res {
		res[i] = SegmentResult{Status: SegmentSkipped, Epoch: epoch, Base: -1, End: -1, Next: -1}
	}
	if slices.ContainsFunc(segs, func(s Segment) bool { return s.Epoch != epoch || !s.FitsFastPath() }) {
		return res, nil
	}
	c := newFastColumns(segs)
	sql, args, read := appendFastSQL, c.args, readFastRow
	if c.fitsOne() {
		sql, args, read = appendOneSQL, c.argsOfOne, readOneRow
	}
	data := dataOf(segs)
	err = callFastPath(ctx, conn.Conn(), sql, args(epoch, dataPlaceholder{}, deadlineOf(ctx, data...)), data, func(row *pgbinary.Row) { read(row, segs, res) })
	if err := db.callError(sql, conn.Conn(), err); err != nil {
		return nil, err
	}
	return res, nil
}

// callFastPath runs a statement that returns the record of a fast path, or no row.
func callFastPath(ctx context.Context, conn *pgx.Conn, sql *sqlStatement, args []any, data [][]byte, read func(*pgbinary.Row)) error {
	rows, err := queryWithData(ctx, conn, sql, args, data)
	if err != nil {
		return err
	}
	_, err = pgx.CollectRows(rows, func(r pgx.CollectableRow) (struct{}, error) {
		row := recordFields(r.RawValues()[0])
		read(&row)
		return struct{}{}, row.Err
	})
	deallocateIfInvalid(ctx, conn, sql, err)
	return err
}

// recordFields splits a record in binary format.
func recordFields(record []byte) pgbinary.Row {
	fields := pgtype.NewCompositeBinaryScanner(nil, record)
	values := make([][]byte, 0, fields.FieldCount())
	for fields.Next() {
		values = append(values, fields.Bytes())
	}
	return pgbinary.Row{Values: values, Err: fields.Err()}
}

// readFastRow reads the record of the statement append_fast into the results of the stored segments.
func readFastRow(row *pgbinary.Row, segs []Segment, res []SegmentResult) {
	stored, logStarts, createdAts := row.Integers(pgtype.Int4OID, 4), row.Integers(pgtype.Int8OID, 8), row.Times()
	openFroms, lastAborts := row.Integers(pgtype.Int8OID, 8), row.Integers(pgtype.Int8OID, 8)
	shifts := row.Integers(pgtype.Int8OID, 8)
	for k := 0; k < len(stored) && row.Err == nil; k++ {
		i := stored[k] - 1
		base := segs[i].Known
		if len(shifts) > 0 {
			base += shifts[i]
		}
		res[i].setStored(&segs[i], base, logStarts[k], createdAts[k], txnMarks(openFroms[k], lastAborts[k]))
	}
}

// readOneRow is readFastRow for the statement append_one.
func readOneRow(row *pgbinary.Row, segs []Segment, res []SegmentResult) {
	if logStart, createdAt := row.Integer(-1), row.Time(); !createdAt.IsZero() {
		res[0].setStored(&segs[0], segs[0].Known, logStart, createdAt, txnMarks(row.Integer(-1), row.Integer(-1)))
	}
}

// setStored makes r the result of a segment that was stored whole at base.
func (r *SegmentResult) setStored(s *Segment, base, logStart int64, createdAt time.Time, txn TxnMarks) {
	r.Status, r.Base, r.Next, r.WindowSeconds = SegmentStored, base, base, s.Window
	r.LogStart, r.CreatedAt, r.Txn = logStart, createdAt, txn
	r.Verdicts, r.Offsets = make([]PartVerdict, len(s.Parts)), make([]int64, len(s.Parts))
	for j := range s.Parts {
		r.Offsets[j] = r.Next
		r.Next += int64(s.Parts[j].Span)
	}
	r.End = r.Next - 1
}
