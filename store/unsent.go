package store

import (
	"context"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
)

// The calls in this file record whether a delivery was sent, which matters most while the standby is down. They are of
// kindLocal, because they acknowledge nothing, and losing one in a failover changes a delivery count by one.

// ConfirmLease restarts an ordered lease and counts its Uncounted claim. It returns a claim for each
// partition whose messages are to be sent, with only Partition and DeliveryCount set. The count is 0
// if the lease is lost. It is idempotent and does not wait for the standby.
func (db *DB) ConfirmLease(ctx context.Context, lease uuid.UUID, uncounted bool) ([]Claim, error) {
	scan := func(row pgx.CollectableRow) (c Claim, err error) {
		err = row.Scan(&c.Partition, &c.deliveredTo, &c.deliveredTimes)
		return c, err
	}
	return queryRows(ctx, db, leaseConfirmSQL, namedArgs{{"lease", lease}, {"last", uncounted}}, scan)
}

// UndoLease ends a lease in the partitions outside keep, without counting its deliveries. It returns the
// lease's group and the partitions that it released. It is idempotent, and does not wait for the standby.
func (db *DB) UndoLease(ctx context.Context, lease uuid.UUID, keep []int64) (group string, partitions []int64, err error) {
	partitions, err = queryRows(ctx, db, forLease(lease, leaseReleaseSQL, unorderedReleaseSQL), namedArgs{
		{"lease", lease}, {"keep", keep},
	}, func(row pgx.CollectableRow) (partition int64, err error) {
		err = row.Scan(&group, &partition)
		return partition, err
	})
	return group, partitions, err
}

// ShareAttempt identifies the grants for one want of ApplyShare, even if its outcome is unknown.
type ShareAttempt struct {
	ShareKey
	Call  uuid.UUID
	Index int // in ShareCall.Wants
	Want  ShareWant
}

// ConfirmShare restarts the attempt's locks and counts a last attempt. It returns whether the
// records are to be sent. It is idempotent and does not wait for the standby.
func (db *DB) ConfirmShare(ctx context.Context, a *ShareAttempt) (bool, error) {
	return only(query[bool](ctx, db, shareConfirmSQL, namedArgs{
		{"call", a.Call},
		{"want", a.Index},
		{"partition", a.Partition},
		{"group", a.Group},
		{"member", a.Want.Member},
		{"session", a.Want.Session},
		{"lock_ms", a.Want.LockMs},
	}))
}

// UndoShare releases records that were not sent and takes back their delivery, even after the
// locks have expired. It is idempotent and does not wait for the standby.
func (db *DB) UndoShare(ctx context.Context, a *ShareAttempt) error {
	_, err := query[struct{}](ctx, db, shareUndoSQL, namedArgs{
		{"call", a.Call}, {"want", a.Index}, {"partition", a.Partition}, {"group", a.Group}, {"member", a.Want.Member}, {"session", a.Want.Session},
	})
	return err
}

// LeasesOfPop returns the leases whose ids differ from one of first only in the last four bytes.
func (db *DB) LeasesOfPop(ctx context.Context, first ...uuid.UUID) ([]uuid.UUID, error) {
	return query[uuid.UUID](ctx, db, leasesOfPopSQL, namedArgs{{"first", first}})
}

// RefundRates returns tokens to a group's rate limits, for offsets that a lease will not deliver. It is not idempotent.
func (db *DB) RefundRates(ctx context.Context, lease uuid.UUID, group string, partition int64, offsets int) error {
	_, err := query[struct{}](ctx, db, ratesRefundSQL, namedArgs{{"lease", lease}, {"group", group}, {"partition", partition}, {"offsets", offsets}})
	return err
}
