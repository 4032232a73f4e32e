package store

import (
	"context"
	"time"

	"github.com/google/uuid"
)

// ReceiptsAmong returns those of the offsets whose jobs an SQL transaction has completed.
func (db *DB) ReceiptsAmong(ctx context.Context, k ShareKey, offsets []int64) ([]int64, error) {
	return query[int64](ctx, db, receiptsAmongSQL, namedArgs{{"partition", k.Partition}, {"group", k.Group}, {"offsets", offsets}})
}

// RevokedJob is a job that was canceled, or finished by its receipt, while it was leased.
type RevokedJob struct {
	ID                  []byte
	PartitionID, Offset int64
	Completed           bool // by its receipt
}

// RevokedJobs returns the jobs that have left a lease, and for which it has sent no ack yet.
func (db *DB) RevokedJobs(ctx context.Context, lease uuid.UUID) ([]RevokedJob, error) {
	return query[RevokedJob](ctx, db, receiptsOfLeaseSQL, namedArgs{{"lease", lease.String()}})
}

// ReceiptKeys identifies receipts, with one element of each list for each.
type ReceiptKeys struct {
	Partitions  []int64
	Groups      []string
	Offsets     []int64
	Generations []int32
}

// ReceiptCursor marks the receipts that were read: those of the transactions below From, except for the ones in Running.
type ReceiptCursor struct {
	From    int64
	Running []int64
}

// ReceiptPage is a page of receipts, with the cursor that follows it.
type ReceiptPage struct {
	ReceiptKeys
	ReceiptCursor
	More bool
}

// NewReceipts returns the unsettled receipts after a cursor. The page ends after the transaction that reaches limit receipts.
func (db *DB) NewReceipts(ctx context.Context, after ReceiptCursor, limit int) (ReceiptPage, error) {
	return only(query[ReceiptPage](ctx, db, receiptsNewSQL, namedArgs{{"from", after.From}, {"running", after.Running}, {"limit", limit}}))
}

// SettleReceipts marks the receipts whose jobs have finished. It returns the positions of the others, counted from 1.
func (db *DB) SettleReceipts(ctx context.Context, k ReceiptKeys) ([]int, error) {
	return query[int](ctx, db, receiptsSettleSQL, namedArgs{
		{"partitions", k.Partitions}, {"groups", k.Groups}, {"offsets", k.Offsets}, {"generations", k.Generations},
	})
}

// CompleteByReceipts finishes the jobs at ascending offsets, which have receipts and the given ids. It returns how many it has finished.
func (db *DB) CompleteByReceipts(ctx context.Context, k ShareKey, offsets []int64, ids [][]byte) (int, error) {
	return only(query[int](ctx, db, receiptsCompleteSQL, namedArgs{
		{"partition", k.Partition}, {"group", k.Group}, {"offsets", offsets}, {"ids", ids}, {"acked_max", AckedMax},
	}))
}

// PurgedReceipts is the result of PurgeReceipts.
type PurgedReceipts struct {
	Deleted int
	Upto    time.Time // where the next call may start, unless Deleted is 0
}

// PurgeReceipts deletes up to rows old receipts, from a time on.
func (db *DB) PurgeReceipts(ctx context.Context, from time.Time, rows int) (PurgedReceipts, error) {
	return only(query[PurgedReceipts](ctx, db, receiptsPurgeSQL, namedArgs{{"from", from}, {"rows", rows}}))
}
