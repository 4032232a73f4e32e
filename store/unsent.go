package store

import (
	"context"
	"strings"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
)

var (
	unreplicatedSQL = statement("unreplicated")
	leaseConfirmSQL = statement("lease_confirm")
	shareConfirmSQL = statement("share_confirm")
	shareUndoSQL    = statement("share_undo")
)

// unreplicated wraps a statement so that it does not wait for the standby. The calls in this file
// record whether a delivery was sent, which matters most while the standby is down. They
// acknowledge nothing, and losing one in a failover changes a delivery count by one.
func unreplicated(sql string) string {
	return strings.Replace(unreplicatedSQL, "SELECT 'placeholder for the write'", sql, 1)
}

// ConfirmLease restarts an ordered lease and counts its Uncounted claim. It returns a claim for each
// partition whose messages are to be sent, with only Partition and DeliveryCount set. The count is 0
// if the lease is lost. It is idempotent and does not wait for the standby.
func (db *DB) ConfirmLease(ctx context.Context, lease uuid.UUID, uncounted bool) ([]Claim, error) {
	scan := func(row pgx.CollectableRow) (c Claim, err error) {
		err = row.Scan(&c.Partition, &c.deliveredTo, &c.deliveredTimes)
		return c, err
	}
	return pollRows(ctx, db, db.write, "confirm lease", scan, unreplicated(leaseConfirmSQL), lease, uncounted)
}

// UndoLease ends a lease in the partitions outside keep, without counting its deliveries. It returns the
// lease's group and the partitions that it released. It is idempotent, and does not wait for the standby.
func (db *DB) UndoLease(ctx context.Context, lease uuid.UUID, keep []int64) (group string, partitions []int64, err error) {
	partitions, err = pollRows(ctx, db, db.write, "release lease", func(row pgx.CollectableRow) (partition int64, err error) {
		err = row.Scan(&group, &partition)
		return partition, err
	}, unreplicated(forLease(lease, leaseReleaseSQL, unorderedReleaseSQL)), lease, keep)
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
	return only(pollRows(ctx, db, db.write, "confirm record locks", pgx.RowTo[bool], unreplicated(shareConfirmSQL),
		a.Call, a.Index, a.Partition, a.Group, a.Want.Member, a.Want.Session, a.Want.LockMs))
}

// UndoShare releases records that were not sent and takes back their delivery, even after the
// locks have expired. It is idempotent and does not wait for the standby.
func (db *DB) UndoShare(ctx context.Context, a *ShareAttempt) error {
	_, err := pollRows(ctx, db, db.write, "release unsent records", noColumns, unreplicated(shareUndoSQL),
		a.Call, a.Index, a.Partition, a.Group, a.Want.Member, a.Want.Session)
	return err
}
