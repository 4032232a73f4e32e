package httpapi

import (
	"context"
	"errors"
	"time"

	"github.com/google/uuid"

	"queenmq/queen"
)

// Engine is the part of [queen.Engine] that the HTTP API uses.
type Engine interface {
	// Push stores messages and returns one result per message, in order. If ctx ends
	// first, the engine may still read msgs after Push returns.
	Push(ctx context.Context, msgs []queen.Message) []queen.Pushed
	// Pop leases batches, waiting as long as the request allows. A queue that does not
	// exist counts as empty, so that consumers can start before producers.
	Pop(ctx context.Context, r queen.PopRequest) ([]queen.Popped, error)
	// Release ends a lease whose response did not reach the client. It works even if
	// ctx has ended.
	Release(ctx context.Context, lease uuid.UUID)
	// Extend prolongs a lease. A duration of 0 means its original duration.
	Extend(ctx context.Context, lease uuid.UUID, by time.Duration) (queen.Extended, error)
	// Ack returns one result per ack, in order.
	Ack(ctx context.Context, acks []queen.Ack) []queen.Acked
	// DeadLetters returns a page of dead letters and the total count.
	DeadLetters(ctx context.Context, q queen.DeadQuery) ([]queen.DeadLetter, int, error)
	// PurgeDeadLetters deletes the matching dead letters and returns their number.
	PurgeDeadLetters(ctx context.Context, q queen.DeadQuery) (int, error)
	// ReplayDeadLetters moves the matching dead letters back to their partitions.
	ReplayDeadLetters(ctx context.Context, q queen.DeadQuery) ([]queen.Replayed, error)
	// FindMessage looks up a message by partition and id, in the log and the dead letters.
	FindMessage(ctx context.Context, partition int64, id []byte) (queue string, m queen.StoredMessage, dead *queen.DeadLetter, err error)
	// KV applies key-value operations atomically.
	KV(ctx context.Context, ops []queen.KVOp) (queen.KVAnswer, error)
	// Transact applies a transaction atomically. A rollback is a result, not an error.
	Transact(ctx context.Context, tx queen.Transaction) (queen.Transacted, error)
	// Timers schedules and cancels timers atomically.
	Timers(ctx context.Context, ops []queen.TimerOp) ([]queen.TimerResult, error)
	// Timer returns a pending timer and reports whether it exists.
	Timer(ctx context.Context, queue, key string) (queen.PendingTimer, bool, error)
	// ListTimers returns a queue's timers in key order and reports whether more follow.
	ListTimers(ctx context.Context, queue, after string, limit int) ([]queen.PendingTimer, bool, error)
	// Fetch returns one result per item, waiting as long as the request allows.
	Fetch(ctx context.Context, r queen.FetchRequest) ([]queen.Fetched, error)
	// Configure creates a queue or changes its options atomically. A value out of
	// range returns ErrInvalidConfig.
	Configure(ctx context.Context, name string, p queen.OptionsPatch) (queen.Configured, error)
	// Queues returns one result per reference.
	Queues(ctx context.Context, refs []queen.QueueRef) ([]queen.QueueAnswer, error)
	// AllQueues lists every queue.
	AllQueues(ctx context.Context) ([]queen.Queue, error)
	// Partitions returns a page of a queue's partitions with their watermarks.
	Partitions(ctx context.Context, queue string, from, limit int) (page []queen.Partition, next int, err error)
	// Depth returns a group's lag in a page of partitions. A nil group selects the slowest.
	Depth(ctx context.Context, queue string, group *string, from, limit int) (depth []queen.Depth, next int, err error)
	// Count returns queue sizes and group lag. The result may be cached.
	Count(ctx context.Context) (*queen.Count, error)
	// CountQueue is Count for one queue.
	CountQueue(ctx context.Context, queue string) (*queen.Count, error)
	// GroupPositions returns a group's committed offsets. If the query names a queue,
	// partitions without a committed offset are included.
	GroupPositions(ctx context.Context, q queen.PositionsQuery) (*queen.PositionsPage, error)
	// Lagging returns the partitions that lag by at least age, and when that was measured.
	Lagging(ctx context.Context, age time.Duration) ([]queen.PartitionLag, time.Time, error)
	// Seek moves a group's committed offsets. An empty partition selects all.
	Seek(ctx context.Context, group, queue, partition string, to queen.SeekTo) ([]queen.Sought, error)
	// DeleteGroupFrom deletes a group's committed offsets. An empty queue selects all.
	DeleteGroupFrom(ctx context.Context, group, queue string, subscriptions bool) error
	// SetSubscription sets where a group starts in partitions without a committed offset.
	SetSubscription(ctx context.Context, group string, at time.Time) error
	// Changed lists recently written partitions. The list is complete up to safe.
	Changed(ctx context.Context, qs []queen.ChangesQuery) (safe time.Time, out []queen.Changes, err error)
	// Offsets looks up offsets by timestamp.
	Offsets(ctx context.Context, qs []queen.OffsetQuery) ([]queen.OffsetAnswer, error)
	// DeleteQueue deletes a queue and its messages.
	DeleteQueue(ctx context.Context, ref queen.QueueRef) (queen.Queue, error)
	// Ready returns nil if the database responds and this broker accepts writes.
	Ready(ctx context.Context) error
	// Cluster describes the cluster and its live brokers.
	Cluster() queen.Cluster
}

// optionalEngine has the methods of queen.Engine that the server calls and that Engine cannot gain.
type optionalEngine struct {
	resolver
	standbyWaiter
	cancellations
	totals
	reports
	databaseReport
	terms
}

// resolver finds the resources of a request.
type resolver interface {
	QueueOfPartition(ctx context.Context, id int64) (string, error)
	LeaseScope(ctx context.Context, lease uuid.UUID) (group string, partitions []int64, err error)
}

// standbyWaiter waits until earlier reads are replicated.
type standbyWaiter interface {
	AwaitStandby(ctx context.Context) error
}

// cancellations lists the jobs that were canceled under a lease.
type cancellations interface {
	CanceledJobs(ctx context.Context, lease uuid.UUID) ([]queen.CanceledJob, error)
}

// totals counts the pending messages of a whole queue.
type totals interface {
	TotalPending(ctx context.Context, queue string, group *string) (int64, error)
}

// reports provides the details that a response can do without.
type reports interface {
	Usage(ctx context.Context) (*queen.Usage, error)
	QueuesOfGroup(ctx context.Context, group string) ([]string, error)
}

// databaseReport provides the use of the storage limit.
type databaseReport interface {
	DatabaseHealth(ctx context.Context) (queen.DatabaseHealth, error)
}

var _ interface {
	Engine
	resolver
	standbyWaiter
	cancellations
	totals
	reports
	databaseReport
	terms
} = (*queen.Engine)(nil)

// adapt returns the optional methods of an engine, with a fallback for those that it lacks.
func adapt(e Engine) optionalEngine {
	o := optionalEngine{fallback{}, fallback{}, fallback{}, pagedTotals{e}, fallback{}, fallback{}, fallback{}}
	if r, ok := e.(resolver); ok {
		o.resolver = r
	}
	if w, ok := e.(standbyWaiter); ok {
		o.standbyWaiter = w
	}
	if c, ok := e.(cancellations); ok {
		o.cancellations = c
	}
	if t, ok := e.(totals); ok {
		o.totals = t
	}
	if r, ok := e.(reports); ok {
		o.reports = r
	}
	if d, ok := e.(databaseReport); ok {
		o.databaseReport = d
	}
	if t, ok := e.(terms); ok {
		o.terms = t
	}
	return o
}

// pagedTotals adds up the pages of Engine.Depth.
type pagedTotals struct{ Engine }

func (p pagedTotals) TotalPending(ctx context.Context, queue string, group *string) (total int64, _ error) {
	for from := 0; ; {
		page, next, err := p.Depth(ctx, queue, group, from, 0)
		for _, d := range page {
			total += d.Pending
		}
		if err != nil || next == 0 {
			return total, err
		}
		from = next
	}
}

// fallback waits for no standby and resolves no id. So only superusers can make the requests that
// name a partition or a lease by its id.
type fallback struct{}

var errNoResolver = errors.New("the engine cannot resolve ids for authorization")

func (fallback) AwaitStandby(context.Context) error { return nil }

func (fallback) CanceledJobs(context.Context, uuid.UUID) ([]queen.CanceledJob, error) {
	return nil, nil
}

func (fallback) QueueOfPartition(context.Context, int64) (string, error) { return "", errNoResolver }

func (fallback) LeaseScope(context.Context, uuid.UUID) (string, []int64, error) {
	return "", nil, errNoResolver
}

func (fallback) Usage(context.Context) (*queen.Usage, error) { return nil, errors.ErrUnsupported }

func (fallback) DatabaseHealth(context.Context) (queen.DatabaseHealth, error) {
	return queen.DatabaseHealth{}, errors.ErrUnsupported
}

func (fallback) QueuesOfGroup(context.Context, string) ([]string, error) {
	return nil, errors.ErrUnsupported
}
