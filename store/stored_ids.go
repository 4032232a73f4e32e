package store

import (
	"context"

	"github.com/jackc/pgx/v5"
)

// StoredIDs is the result of FindStoredIDs.
type StoredIDs struct {
	Positions []int32 // of the stored ids among the hashes of all searches, from 1
	Grown     bool    // partitions were added within the window
}

// FindStoredIDs reports which ids an append to a queue's partitions would find, given a dedup
// window in seconds. It locks nothing, so the append still decides. It uses the fields Partition,
// Hashes, UIDs, Epoch, Verified and AsOf of each search. A deleted queue has no ids.
func (db *DB) FindStoredIDs(ctx context.Context, queue int64, window int, searches []Segment) (StoredIDs, error) {
	for epoch := db.Incarnation().Epoch; ; {
		c := newAppendColumns(searches)
		var first, last []int32
		for i := range searches {
			first = append(first, int32(len(c.hashes)+1))
			c.addSegment(&searches[i], int32(i+1), searches[i].Epoch == epoch)
			last = append(last, int32(len(c.hashes)))
		}
		rows, actual, err := queryWithEpoch(ctx, db, idsStoredSQL, Args{
			{"queue", queue},
			{"window", window},
			{"partition", partitionIDs(searches)},
			{"verified", c.verified},
			{"first", first},
			{"last", last},
			{"hashes", c.hashes},
			{"uid_segment", c.uidSegment},
			{"uid_index", c.uidIndex},
			{"uid_hi", c.uidHi},
			{"uid_lo", c.uidLo},
			{"as_of", c.asOf},
		}, pgx.RowToStructByPos[StoredIDs])
		if err != nil || len(rows) == 0 {
			return StoredIDs{}, err
		}
		if actual == epoch {
			return rows[0], nil
		}
		epoch = actual
	}
}
