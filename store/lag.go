package store

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
)

// Span is the partitions of a queue with numbers in [From, To). A lag query costs PostgreSQL about
// 15 µs per partition and group.
type Span struct {
	Queue    int64
	From, To int
}

// SpanGroup names a group in the span with the given index.
type SpanGroup struct {
	Span  int
	Group string
}

// LagRow is a group's lag in one partition. For a group without a cursor, the lag counts from where
// the group would start.
type LagRow struct {
	Span             int // the index of the span in the request
	Group            string
	Partition        int64
	Number           int
	Name             string // of the partition
	LogStart, LogEnd int64
	Next             int64 // the first unfinished offset; never below the log start
	Known            bool  // the group has a cursor here
	Acked            []int64
	CommittedAt      *time.Time
	LeaseEnd         *int64 // the last offset of the live lease; nil without one
	LeaseUntil       *time.Time
	Pending          int64      // the unfinished offsets, not counting those completed out of order
	OldestAt         *time.Time // when the first of them was stored; nil without lag
	AgeMs            *int64     // the time since ReadyAt, at least 0, by the database's clock
	Kind             GroupKind
	// Unless the group is ordered, the offsets below AcquiredTo are finished, except for the
	// ascending ranges in Unfinished: first offset, last offset, and 1 if they are locked.
	AcquiredTo int64
	Unfinished [][]int64
	// ReadyAt is the earliest time from which an unfinished message could be delivered. A delivery
	// delay or a retry delay puts it after OldestAt.
	ReadyAt *time.Time
	// Waiting lists further unfinished offsets below AcquiredTo, in ascending order. Only Lag sets it.
	Waiting []int64
}

// Lag returns the lag of groups in each partition of their spans, ordered by span and number.
// Only with waiting does it set LagRow.Waiting, which may be long.
func (db *DB) Lag(ctx context.Context, spans []Span, groups []SpanGroup, waiting bool) ([]LagRow, error) {
	queues, from, to := spanArrays(spans)
	numbers, names := groupArrays(groups)
	return queryRows(ctx, db, groupLagSQL, namedArgs{
		{"queues", queues}, {"from", from}, {"to", to}, {"spans", numbers}, {"groups", names}, {"waiting", waiting},
	}, scanLag)
}

// Lagging returns the limit pairs of partition and group with the earliest ReadyAt, in that
// order. If before is set, ReadyAt must be before that time. A group with
// neither a cursor in the span nor a subscription is included only if groups names it.
// With onlyNamed, that applies to every group.
func (db *DB) Lagging(ctx context.Context, spans []Span, groups []SpanGroup, before *time.Time, limit int, onlyNamed bool) ([]LagRow, error) {
	queues, from, to := spanArrays(spans)
	numbers, names := groupArrays(groups)
	return queryRows(ctx, db, groupLaggingSQL, namedArgs{
		{"queues", queues}, {"from", from}, {"to", to}, {"spans", numbers}, {"groups", names}, {"before", before}, {"limit", limit}, {"only_named", onlyNamed},
	}, scanLag)
}

func spanArrays(spans []Span) (queues []int64, from, to []int32) {
	queues, from, to = make([]int64, len(spans)), make([]int32, len(spans)), make([]int32, len(spans))
	for i, s := range spans {
		queues[i], from[i], to[i] = s.Queue, int32(s.From), int32(s.To)
	}
	return queues, from, to
}

func groupArrays(groups []SpanGroup) (spans []int32, names []string) {
	spans, names = make([]int32, len(groups)), make([]string, len(groups))
	for i, g := range groups {
		spans[i], names[i] = int32(g.Span+1), g.Group
	}
	return spans, names
}

func scanLag(row pgx.CollectableRow) (r LagRow, err error) {
	err = row.Scan(&r.Span, &r.Group, &r.Partition, &r.Number, &r.Name, &r.LogStart, &r.LogEnd, &r.Next, &r.Known, &r.Acked,
		&r.CommittedAt, &r.LeaseEnd, &r.LeaseUntil, &r.Pending, &r.OldestAt, &r.AgeMs, &r.Kind, &r.AcquiredTo, &r.Unfinished, &r.ReadyAt, &r.Waiting)
	r.Span--
	return r, err
}

// DepthRow is the backlog of one partition.
type DepthRow struct {
	Partition int64
	Number    int
	Name      string
	Pending   int64
}

// Depth returns the backlog of each partition of a span, ordered by number. The backlog is the
// largest lag among the named groups and those with a cursor or a subscription. Without any group,
// it is the number of stored offsets.
func (db *DB) Depth(ctx context.Context, span Span, groups []string) ([]DepthRow, error) {
	if groups == nil {
		groups = []string{}
	}
	return queryRows(ctx, db, groupDepthSQL, namedArgs{
		{"queue", span.Queue}, {"from", span.From}, {"to", span.To}, {"groups", groups},
	}, pgx.RowToStructByPos[DepthRow])
}

// LagSummary is a group's lag in one span.
type LagSummary struct {
	Span        int
	Group       *string // nil stands for any group without a cursor or a subscription
	Partitions  int     // of the span
	Positions   int     // partitions in which the group has a cursor
	Behind      int     // partitions in which it has lag
	Pending     int64
	Leases      int // live leases
	CommittedAt *time.Time
	OldestAt    *time.Time // nil without lag
	AgeMs       *int64
	// Furthest is set only if Group is nil. It is the sum, over the partitions, of the largest lag
	// of any group. It is nil if the span has no groups.
	Furthest *int64
	Kind     GroupKind
	ReadyAt  *time.Time // the time from which AgeMs counts
}

// columns returns the destinations for a row of the statement group_summary.
func (r *LagSummary) columns() []any {
	return []any{
		&r.Span, &r.Group, &r.Partitions, &r.Positions, &r.Behind, &r.Pending, &r.Leases, &r.CommittedAt, &r.OldestAt, &r.AgeMs, &r.Kind, &r.Furthest, &r.ReadyAt,
	}
}

// LagSummaries returns a row for each span and each group that has a cursor or a subscription
// there. Each span has one more row with a nil Group.
func (db *DB) LagSummaries(ctx context.Context, spans []Span) ([]LagSummary, error) {
	scan := func(row pgx.CollectableRow) (r LagSummary, err error) {
		err = row.Scan(r.columns()...)
		r.Span--
		return r, err
	}
	queues, from, to := spanArrays(spans)
	return queryRows(ctx, db, groupSummarySQL, namedArgs{{"queues", queues}, {"from", from}, {"to", to}}, scan)
}

// GroupQueues returns the sorted names of the queues in which a group has a cursor or a
// subscription.
func (db *DB) GroupQueues(ctx context.Context, group string) ([]string, error) {
	return query[string](ctx, db, groupQueuesSQL, namedArgs{{"group", group}})
}

// HasBacklog reports whether a group has yet to finish a message that was stored before a time. For a queue without groups,
// it reports whether the queue has any message.
func (db *DB) HasBacklog(ctx context.Context, queue int64, before time.Time) (bool, error) {
	return only(query[bool](ctx, db, queueBacklogSQL, namedArgs{{"queue", queue}, {"before", before}}))
}
