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
	a, err := only(queryRows(ctx, db, forLease(lease, leaseExtendSQL, unorderedExtendSQL), namedArgs{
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
	return db.purgeAfter(ctx, leasesPurgeSQL, namedArgs{{"after", after}, {"keep", keepSeconds}, {"rows", rowsMax}})
}

// LeaseRow holds the group and partitions of a lease.
type LeaseRow struct {
	Group      string
	Partitions []int64
}

// Lease returns a lease, which may have ended, or ErrNotFound.
func (db *DB) Lease(ctx context.Context, lease uuid.UUID) (LeaseRow, error) {
	return only(queryRows(ctx, db, leaseFindSQL, namedArgs{{"lease", lease}}, pgx.RowToStructByPos[LeaseRow]))
}

// unorderedLeaseVersion is the UUID version for custom layouts.
const unorderedLeaseVersion = 8

// NewUnorderedLease returns a lease id for an unordered group. It is a UUIDv7 with another
// version number, so that an ack needs no query to find the kind of its group.
func NewUnorderedLease() uuid.UUID {
	id := uuid.Must(uuid.NewV7())
	id[6] = unorderedLeaseVersion<<4 | id[6]&0x0f
	return id
}

// IsUnorderedLease reports whether an id has the form of NewUnorderedLease.
func IsUnorderedLease(id uuid.UUID) bool { return id.Version() == unorderedLeaseVersion }

// forLease chooses the statement for the kind of a lease.
func forLease(id uuid.UUID, ordered, unordered *sqlStatement) *sqlStatement {
	if IsUnorderedLease(id) {
		return unordered
	}
	return ordered
}

// LeasedRanges returns the ascending offset ranges that an unordered lease holds in a partition.
// With canceled, it adds the messages that were canceled under the lease and await its ack.
func (db *DB) LeasedRanges(ctx context.Context, group string, partition int64, lease uuid.UUID, canceled bool) ([][2]int64, error) {
	return query[[2]int64](ctx, db, unorderedLeasedSQL, namedArgs{{"group", group}, {"partition", partition}, {"lease", lease.String()}, {"canceled", canceled}})
}

// CompletedOffsets returns the ascending offsets that an unordered lease received in a partition and
// that the group has completed since. It returns none after the lease's time is up, or after a seek.
func (db *DB) CompletedOffsets(ctx context.Context, group string, partition int64, lease uuid.UUID) ([]int64, error) {
	return query[int64](ctx, db, unorderedCompletedSQL, namedArgs{{"group", group}, {"partition", partition}, {"lease", lease}})
}

// OrderedLeaseRanges returns the first and last offset of each range for which the lease of an ordered group may send acks.
func (db *DB) OrderedLeaseRanges(ctx context.Context, group string, partition int64, lease uuid.UUID) (ranges [][2]int64, _ error) {
	spans, err := query[struct{ First, Last int64 }](ctx, db, leasedSpansSQL, namedArgs{{"group", group}, {"partition", partition}, {"lease", lease}})
	for _, s := range spans {
		ranges = append(ranges, [2]int64{s.First, s.Last})
	}
	return ranges, err
}

// LastAttempts returns the indexes of the leased jobs that a failure would not deliver to the group again.
func (db *DB) LastAttempts(ctx context.Context, group string, partitions, offsets []int64) ([]int, error) {
	return query[int](ctx, db, lastAttemptsSQL, namedArgs{{"group", group}, {"partitions", partitions}, {"offsets", offsets}})
}
