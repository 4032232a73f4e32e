package store

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"

	"queenmq/store/internal/pgbinary"
)

// ErrOutboxChanged means that rows from ReadOutbox must be read again: another call has
// locked or deleted some of them, or their OutboxEpoch has ended.
var ErrOutboxChanged = errors.New("outbox rows changed")

// OutboxSegment is a segment with the outbox rows that it holds.
type OutboxSegment struct {
	Segment
	Rows      []int64
	Positions []int32 // of each row's message in the segment, from 0
	Claims    bool    // its ids need rows in dedup_index, which the fast path does not write
}

// PublishOutbox is Append for rows that were read in the given epoch. In the same commit it
// deletes the rows of stored segments, and the rows that are duplicates. With wait, it waits
// briefly for locked partitions. After ErrOutcomeUnknown, the rows that remain were not stored.
func (db *DB) PublishOutbox(ctx context.Context, epoch OutboxEpoch, segs []OutboxSegment, wait bool) (res []SegmentResult, err error) {
	if len(segs) == 1 && !wait {
		res, err = db.publishOne(ctx, epoch, &segs[0])
		if err != nil || res != nil {
			return res, err
		}
	}
	var plain []Segment
	var ids []int64
	var numbers, positions []int32
	for i, s := range segs {
		plain, ids = append(plain, s.Segment), append(ids, s.Rows...)
		for _, at := range s.Positions {
			numbers, positions = append(numbers, int32(i+1)), append(positions, at+1)
		}
	}
	args := outboxPublishSQL.bind(segmentArgs(plain, epoch.database, dataPlaceholder{}, namedArgs{
		{"wait", wait}, {"partition", partitionIDs(plain)}, {"rows", ids}, {"row_segment", numbers}, {"row_position", positions},
	}))
	err = db.writeOutbox(ctx, outboxPublishSQL, epoch, func(conn *pgx.Conn) error {
		rows, err := queryWithData(ctx, conn, outboxPublishSQL, args, dataOf(plain))
		if err == nil {
			res, err = readSegmentResults(rows, plain)
			deallocateIfInvalid(ctx, conn, outboxPublishSQL, err)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	if len(res) != len(segs) {
		return nil, ErrOutboxChanged
	}
	for i := range res {
		res[i].Epoch = epoch.database
	}
	return res, nil
}

// publishOne is the fast path of PublishOutbox. It returns no result if it has stored nothing.
func (db *DB) publishOne(ctx context.Context, epoch OutboxEpoch, s *OutboxSegment) (res []SegmentResult, err error) {
	if s.Claims || s.Epoch != epoch.database || !s.FitsFastPath() {
		return nil, nil
	}
	segs := []Segment{s.Segment}
	c := newFastColumns(segs)
	if !c.fitsOne() {
		return nil, nil
	}
	args := outboxPublishOneSQL.bind(c.segmentOfOne(epoch.database, dataPlaceholder{}, namedArgs{{"rows", s.Rows}}))
	err = db.writeOutbox(ctx, outboxPublishOneSQL, epoch, func(conn *pgx.Conn) error {
		return callFastPath(ctx, conn, outboxPublishOneSQL, args, dataOf(segs), func(row *pgbinary.Row) {
			res = []SegmentResult{{Epoch: epoch.database}}
			readOneRow(row, segs, res)
		})
	})
	if err != nil {
		return nil, err
	}
	return res, nil
}

// RejectOutbox marks rows that were read in the given epoch as failed, each with its reason.
func (db *DB) RejectOutbox(ctx context.Context, epoch OutboxEpoch, ids []int64, reasons []string) error {
	var moved int64
	err := db.writeOutbox(ctx, outboxRejectSQL, epoch, func(conn *pgx.Conn) error {
		tag, err := conn.Exec(ctx, outboxRejectSQL.text, outboxRejectSQL.bind(namedArgs{{"ids", ids}, {"reasons", reasons}})...)
		moved = tag.RowsAffected()
		return err
	})
	if err == nil && moved < int64(len(ids)) {
		return ErrOutboxChanged
	}
	return err
}

// writeOutbox runs a write in the given epoch only. In another, the same ids may name other rows.
func (db *DB) writeOutbox(ctx context.Context, s *sqlStatement, epoch OutboxEpoch, write func(*pgx.Conn) error) error {
	conn, err := db.acquire(ctx, s)
	if err != nil {
		return err
	}
	defer conn.Release()
	if incarnationOf(conn.Conn()).Epoch != epoch.database {
		return ErrOutboxChanged
	}
	return db.callError(s, conn.Conn(), write(conn.Conn()))
}
