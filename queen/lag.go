package queen

import (
	"context"
	"time"

	"queenmq/queen/internal/model"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// The package that defines each type documents its fields and methods.
type (
	Count          = queentype.Count
	GroupLag       = queentype.GroupLag
	PartitionLag   = queentype.PartitionLag
	Depth          = queentype.Depth
	QueueTotals    = queentype.QueueTotals
	PositionsQuery = queentype.PositionsQuery
	PositionsPage  = queentype.PositionsPage

	// GroupKind says how a group consumes a queue.
	GroupKind = store.GroupKind
	// IdleGroup is a group that has stopped reading a queue, or never started, and so keeps
	// deleteCompleted or retentionGroups from deleting messages that another group has finished.
	IdleGroup = store.IdleGroup
	// IdleGroups is the result of a search for idle groups.
	IdleGroups = store.IdleGroups
	// WorkerWarning is a queue whose deletion of completed jobs needs attention.
	WorkerWarning = store.WorkerWarning
)

// The kinds of group.
const (
	GroupOrdered   = store.GroupOrdered   // Kafka consumers or HTTP workers with a committed offset
	GroupUnordered = store.GroupUnordered // HTTP workers that lease single messages
	GroupShare     = store.GroupShare     // a Kafka share group
)

// LagPageMax limits the entries that GroupPositions, Depth and Lagging return.
const LagPageMax = model.LagPageMax

// Count reports on all queues. If counting is slow it returns the previous report; see
// Count.At.
func (e *Engine) Count(ctx context.Context) (*Count, error) {
	return e.lag.Count(ctx)
}

// CountQueue is like Count for a single queue.
func (e *Engine) CountQueue(ctx context.Context, name string) (*Count, error) {
	return e.lag.CountQueue(ctx, name)
}

// GroupPositions lists a group's lag, sorted by queue and partition number. A named queue
// is listed even if the group has no offset in it.
func (e *Engine) GroupPositions(ctx context.Context, q PositionsQuery) (*PositionsPage, error) {
	return e.lag.GroupPositions(ctx, q)
}

// Lagging returns up to LagPageMax partitions with a pending message at least age old,
// oldest first, and the time of the report. If refreshing is slow it uses the previous
// report. If they do not all fit, each group's oldest partition in each queue has priority.
func (e *Engine) Lagging(ctx context.Context, age time.Duration) ([]PartitionLag, time.Time, error) {
	return e.lag.Lagging(ctx, age)
}

// LaggingWhere is Lagging for the pairs of queue and group that keep accepts. Others do not count
// against the limit.
func (e *Engine) LaggingWhere(ctx context.Context, age time.Duration, keep func(queue, group string) bool) ([]PartitionLag, time.Time, error) {
	return e.lag.LaggingWhere(ctx, age, keep)
}

// Depth returns the backlog of up to limit partitions, starting at number from. The
// default and maximum limit is LagPageMax. A nil group means each partition's slowest
// group, or all stored messages if there are no groups. next starts the next page and is 0
// on the last.
func (e *Engine) Depth(ctx context.Context, queueName string, group *string, from, limit int) (depth []Depth, next int, err error) {
	return e.lag.Depth(ctx, queueName, group, from, limit)
}

// TotalPending returns the sum of Depth over all partitions, from a new count. Beyond 10,000 partitions, a large
// backlog may be a few seconds old.
func (e *Engine) TotalPending(ctx context.Context, queueName string, group *string) (int64, error) {
	return e.lag.TotalPending(ctx, queueName, group)
}

// IdleGroups searches the queues that delete completed messages for idle groups. If the search is
// slow it returns the previous result. The result must not be modified.
func (e *Engine) IdleGroups(ctx context.Context) (IdleGroups, error) {
	return e.lag.IdleGroups(ctx)
}
