package store

import (
	"context"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
)

var shareLeaseManySQL = statement("share_lease_many")

// WholeLease is the result of LeaseWhole for one partition. Unless Lost is set, the group now has no
// message available there.
type WholeLease struct {
	First, Last int64 // the leased offsets, each of which holds a message; First is -1 if there are none
	Segments    []SegmentRow
	Lost        bool          // another call was faster, and nothing was leased
	Due         time.Duration // until a lock or delay ends; 0 if there is none
}

// LeaseWhole leases all new messages of the leading candidates to an unordered group, while that is simple
// and they fit r.Batch and r.MaxBytes. It returns a result for each candidate that it has served, and waits
// for no lock of another pop or ack. The candidates may have any order, and r.Most is ignored.
//
// After an unknown outcome, call UndoShare with the same call id and then UndoLease.
//
// Deprecated: Queen no longer uses it. Use ApplyShare.
func (db *DB) LeaseWhole(ctx context.Context, call uuid.UUID, r ClaimRequest) (leases []WholeLease, err error) {
	scan := func(row pgx.CollectableRow) (none struct{}, err error) {
		var i int
		var first, last, dueMs, end, base, maxTimestamp pgtype.Int8
		var epoch, records, size pgtype.Int4
		var lost pgtype.Bool
		var createdAt pgtype.Timestamptz
		var header, data []byte
		if err := row.Scan(&i, &first, &last, &lost, &dueMs, &end, &base, &createdAt, &maxTimestamp, &epoch, &records, &size, &header, &data); err != nil {
			return none, err
		}
		if !end.Valid {
			l := WholeLease{First: -1, Last: last.Int64, Lost: lost.Bool, Due: time.Duration(dueMs.Int64) * time.Millisecond}
			if first.Valid {
				l.First = first.Int64
			}
			leases = append(leases, l)
			return none, nil
		}
		leases[i-1].Segments = append(leases[i-1].Segments, SegmentRow{
			Partition: r.Partitions[i-1], End: end.Int64, Base: base.Int64, CreatedAt: createdAt.Time, MaxTimestamp: maxTimestamp.Int64,
			Epoch: epoch.Int32, Records: int(records.Int32), Size: int(size.Int32), Header: header, Data: data,
		})
		return none, nil
	}
	_, err = pollRows(ctx, db, db.write, "lease messages", scan, shareLeaseManySQL,
		call, r.Group, r.Lease, r.Partitions, r.Batch, r.MaxBytes, AckedMax, r.LeaseFor.Milliseconds())
	if err != nil {
		return nil, err
	}
	return leases, nil
}
