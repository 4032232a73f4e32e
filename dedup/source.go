package dedup

import (
	"context"
	"time"
)

// Source reads a partition's stored ID hashes from one database snapshot. The cache uses it to load
// an entry and to catch up with other brokers' writes.
type Source interface {
	// Window calls row, in offset order, for each row of the partition that ends above the offset
	// after (-1 for all rows) and is at most seconds old by the database clock. row receives the
	// first and last offset, the creation time, and one hash per offset, or no hashes if all
	// messages were minted. The hashes are valid only until row returns. An error from row stops
	// the stream and is returned.
	//
	// Rows omitted as too old precede all streamed rows, because creation times never decrease
	// within a partition.
	//
	// verified is the last offset of the snapshot's newest row, even if that row is outside the
	// window, or -1 if there are no rows. epoch and dbNow are the database's epoch and clock at the
	// time of the snapshot.
	Window(ctx context.Context, partition int64, seconds int32, after int64,
		row func(base, end int64, createdAt time.Time, hashes []Hash) error,
	) (verified int64, epoch int32, dbNow time.Time, err error)
}
