package store

import (
	"context"
)

// gaplessRowsMax limits the segments that GaplessEnds examines in one partition.
const gaplessRowsMax = 1000

// OffsetRange is the offsets of a partition from From up to, but not including, To.
type OffsetRange struct{ Partition, From, To int64 }

// GaplessEnds returns for each range an offset below which every offset of the range holds one
// message. It reads no message data, so the offset may be lower than necessary.
func (db *DB) GaplessEnds(ctx context.Context, ranges []OffsetRange) ([]int64, error) {
	ids, from, to := make([]int64, len(ranges)), make([]int64, len(ranges)), make([]int64, len(ranges))
	for i, r := range ranges {
		ids[i], from[i], to[i] = r.Partition, r.From, r.To
	}
	return Query[int64](ctx, db, segmentGaplessSQL, Args{{"partitions", ids}, {"from", from}, {"to", to}, {"limit", gaplessRowsMax}})
}
