package store

import (
	"context"
	"fmt"
)

// Append stores segments of several partitions in one autocommit call. The segments must be sorted
// by Partition, with at most one per partition. If wait is false, a partition whose row is locked
// gets SegmentBusy.
//
// An error applies to the whole call. After ErrOutcomeUnknown, the same call can be retried any
// number of times, because SQL finds an earlier attempt's segments by their id base.
func (db *DB) Append(ctx context.Context, segs []Segment, wait bool) ([]SegmentResult, error) {
	conn, err := db.acquire(ctx, appendSQL)
	if err != nil {
		return nil, err
	}
	defer conn.Release()
	epoch := incarnationOf(conn.Conn()).Epoch
	data := dataOf(segs)
	args := appendArgs(segs, epoch, wait, dataPlaceholder{}, deadlineOf(ctx, data...))
	rows, err := queryWithData(ctx, conn.Conn(), appendSQL, args, data)
	if err != nil {
		return nil, db.callError(appendSQL, conn.Conn(), err)
	}
	res, err := readSegmentResults(rows, segs)
	if err != nil {
		deallocateIfInvalid(ctx, conn.Conn(), appendSQL, err)
	}
	if err := db.callError(appendSQL, conn.Conn(), err); err != nil {
		return nil, err
	}
	if len(res) != len(segs) {
		return nil, fmt.Errorf("append: got %d results for %d segments", len(res), len(segs))
	}
	for i := range res {
		res[i].Epoch = epoch
		res[i].splitDups(int32(len(segs[i].Hashes)))
	}
	return res, nil
}
