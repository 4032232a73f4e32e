package store

import (
	"context"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
)

var (
	leaseExtendSQL  = statement("lease_extend")
	leaseFindSQL    = statement("lease_find")
	leaseReleaseSQL = statement("lease_release")
	leasedSpanSQL   = statement("leased_span")
	leasesPurgeSQL  = statement("leases_purge")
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
	a, err := only(writeRows(ctx, db, db.write, "extend lease", func(row pgx.CollectableRow) (a result, err error) {
		err = row.Scan(&a.renewed, &a.until)
		return a, err
	}, forLease(lease, leaseExtendSQL, unorderedExtendSQL), lease, ms))
	if err == nil && a.until != nil {
		until = *a.until
	}
	return a.renewed, until, err
}

// PurgeLeases deletes up to about rowsMax leases that ended more than keepSeconds ago and later
// than after. It returns the number deleted, and the value of after for the next step. The zero
// time starts at the oldest.
func (db *DB) PurgeLeases(ctx context.Context, after time.Time, keepSeconds, rowsMax int) (deleted int, upto time.Time, err error) {
	return db.purgeAfter(ctx, "purge leases", leasesPurgeSQL, after, keepSeconds, rowsMax)
}

// LeasedSpan is what a group has leased in a partition.
type LeasedSpan struct {
	Next  int64     // the group's committed offset
	Lease uuid.UUID // the live lease, or zero
	End   int64     // the last offset of Lease, or -1
	// LateLease was ended by a failure or retry, but its holder may still acknowledge
	// messages up to LateEnd. It is zero if there is none.
	LateLease uuid.UUID
	LateEnd   int64
	// Delivered is the highest offset that was leased since the group was last moved, or a value
	// below Next.
	Delivered int64
	// AwaitedFrom is Next, or a lower offset that was canceled under the caller's lease and awaits its ack.
	AwaitedFrom int64
}

// LeasedSpanFor returns a group's lease in a partition, or ErrNotFound if it has no cursor there.
// caller is the lease to which AwaitedFrom refers, or uuid.Nil.
func (db *DB) LeasedSpanFor(ctx context.Context, group string, partition int64, caller uuid.UUID) (LeasedSpan, error) {
	return only(readRows(ctx, db, db.read, "find lease", func(row pgx.CollectableRow) (s LeasedSpan, err error) {
		var lease, late uuid.NullUUID
		var end, lateEnd, delivered *int64
		err = row.Scan(&s.Next, &lease, &end, &late, &lateEnd, &delivered, &s.AwaitedFrom)
		s.Lease, s.End = lease.UUID, orMinus1(end)
		s.LateLease, s.LateEnd = late.UUID, orMinus1(lateEnd)
		s.Delivered = orMinus1(delivered)
		return s, err
	}, leasedSpanSQL, group, partition, caller.String()))
}

// LeaseRow holds the group and partitions of a lease.
type LeaseRow struct {
	Group      string
	Partitions []int64
}

// Lease returns a lease, which may have ended, or ErrNotFound.
func (db *DB) Lease(ctx context.Context, lease uuid.UUID) (LeaseRow, error) {
	return only(readRows(ctx, db, db.read, "find lease", pgx.RowToStructByPos[LeaseRow], leaseFindSQL, lease))
}
