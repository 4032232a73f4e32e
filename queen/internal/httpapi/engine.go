package httpapi

import (
	"context"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/admin"
	"queenmq/queen/internal/catalog"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// Engine lists the calls that the server makes at its own broker. [queen.Services] implements it, and each service
// documents its methods. Tests replace some of them.
type Engine interface {
	admin.Engine

	Cluster() queentype.Cluster
	Term() context.Context
	Ready(ctx context.Context) error
	AwaitStandby(ctx context.Context) error
	DatabaseHealth(ctx context.Context) (store.Health, error)
	Usage(ctx context.Context) (*queentype.Usage, error)

	Changed(ctx context.Context, qs []queentype.ChangesQuery) (safe time.Time, out []queentype.Changes, err error)
	Depth(ctx context.Context, queueName string, group *string, from, limit int) (depth []queentype.Depth, next int, err error)
	TotalPending(ctx context.Context, queueName string, group *string) (int64, error)
	FindMessage(ctx context.Context, partitionID int64, id []byte) (queue string, m queentype.StoredMessage, dead *queentype.DeadLetter, err error)
	KV(ctx context.Context, ops []queentype.KVOp) (queentype.KVAnswer, error)
	Extend(ctx context.Context, lease uuid.UUID, by time.Duration) (x queentype.Extended, err error)
	CanceledJobs(ctx context.Context, lease uuid.UUID) ([]queentype.CanceledJob, error)
	QueueOfPartition(ctx context.Context, id int64) (string, error)
	MissingQueues(ctx context.Context, names []string) []string
	StartWithin(ctx context.Context, got []queentype.Popped) time.Duration
	LeaseScope(ctx context.Context, lease uuid.UUID) (group string, partitions []int64, err error)

	KeyDisagreements(ctx context.Context, queue int64) []store.KeyDisagreement
	KeyDependents(ctx context.Context, queue int64) catalog.KeyDependents
	WorkerWarnings(ctx context.Context, queue int64, seesSettings func(queue string) bool, seesGroup func(queue, group string) bool) []string
	PopWarning(ctx context.Context, got *queentype.Popped, seesGroup func(queue, group string) bool) string
}
