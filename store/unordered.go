package store

import (
	"context"

	"github.com/google/uuid"
)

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
func forLease(id uuid.UUID, ordered, unordered *Statement) *Statement {
	if IsUnorderedLease(id) {
		return unordered
	}
	return ordered
}

// LeasedRanges returns the ascending offset ranges that an unordered lease holds in a partition.
// With canceled, it adds the messages that were canceled under the lease and await its ack.
func (db *DB) LeasedRanges(ctx context.Context, group string, partition int64, lease uuid.UUID, canceled bool) ([][2]int64, error) {
	return Query[[2]int64](ctx, db, unorderedLeasedSQL, Args{{"group", group}, {"partition", partition}, {"lease", lease.String()}, {"canceled", canceled}})
}

// CompletedOffsets returns the ascending offsets that an unordered lease received in a partition and
// that the group has completed since. It returns none after the lease's time is up, or after a seek.
func (db *DB) CompletedOffsets(ctx context.Context, group string, partition int64, lease uuid.UUID) ([]int64, error) {
	return Query[int64](ctx, db, unorderedCompletedSQL, Args{{"group", group}, {"partition", partition}, {"lease", lease}})
}
