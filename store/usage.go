package store

import (
	"context"

	"github.com/jackc/pgx/v5"
)

// SpanUsage holds the totals of a span's partitions.
type SpanUsage struct {
	Appended      int64              // messages ever written
	AppendedBytes int64              // bytes ever written, as served
	SizeBytes     int64              // bytes retained, as served
	DeadLetters   int64              // of the whole queue, in the span that starts at partition 0
	OffsetSums    map[string]float64 // sum of the committed offsets, by group
	Deleted       int64              // the part of Appended that was in deleted partitions, which OffsetSums omits

	partitions []int64
}

// Usage returns the totals of each span, in order.
func (db *DB) Usage(ctx context.Context, spans []Span) ([]SpanUsage, error) {
	queues, from, to := spanArrays(spans)
	rows, err := queryRows(ctx, db, spanUsageSQL, Args{{"queues", queues}, {"from", from}, {"to", to}}, func(row pgx.CollectableRow) (u SpanUsage, err error) {
		err = row.Scan(&u.partitions, &u.Appended, &u.AppendedBytes, &u.Deleted, &u.DeadLetters, &u.OffsetSums)
		return u, err
	})
	if err != nil {
		return nil, err
	}
	var partitions []int64
	for _, r := range rows {
		partitions = append(partitions, r.partitions...)
	}
	sizes, err := db.Sizes(ctx, partitions)
	if err != nil {
		return nil, err
	}
	for i := range rows {
		for range rows[i].partitions {
			rows[i].SizeBytes += sizes[0]
			sizes = sizes[1:]
		}
	}
	return rows, nil
}
