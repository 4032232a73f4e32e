package store

import (
	"context"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
)

// ExtendLease makes a live lease last for at least by from now. If by is 0, it uses the lease's
// original duration. It returns the number of partitions in which the lease is live, which is 0 if
// it has ended, and its expiry by the database's clock. It is idempotent.
func (db *DB) ExtendLease(ctx context.Context, lease uuid.UUID, by time.Duration) (partitions int, until time.Time, err error) {
	var ms *int64
	if by > 0 {
		n := by.Milliseconds()
		ms = &n
	}
	type result struct {
		renewed int
		until   *time.Time
	}
	a, err := only(queryRows(ctx, db, forLease(lease, leaseExtendSQL, unorderedExtendSQL), Args{
		{"lease", lease}, {"ms", ms},
	}, func(row pgx.CollectableRow) (a result, err error) {
		err = row.Scan(&a.renewed, &a.until)
		return a, err
	}))
	if err == nil && a.until != nil {
		until = *a.until
	}
	return a.renewed, until, err
}

// PurgeLeases deletes up to about rowsMax leases that ended more than keepSeconds ago and later
// than after. It returns the number deleted, and the value of after for the next step. The zero
// time starts at the oldest.
func (db *DB) PurgeLeases(ctx context.Context, after time.Time, keepSeconds, rowsMax int) (deleted int, upto time.Time, err error) {
	return db.purgeAfter(ctx, leasesPurgeSQL, Args{{"after", after}, {"keep", keepSeconds}, {"rows", rowsMax}})
}

// LeaseRow holds the group and partitions of a lease.
type LeaseRow struct {
	Group      string
	Partitions []int64
}

// Lease returns a lease, which may have ended, or ErrNotFound.
func (db *DB) Lease(ctx context.Context, lease uuid.UUID) (LeaseRow, error) {
	return only(queryRows(ctx, db, leaseFindSQL, Args{{"lease", lease}}, pgx.RowToStructByPos[LeaseRow]))
}
