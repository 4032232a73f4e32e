package queen

import (
	"context"

	"queenmq/queen/internal/keycheck"
	"queenmq/queen/internal/maintenance"
	"queenmq/queen/internal/model"
	"queenmq/queen/queentype"
)

// Package [queentype] documents the fields and methods of these types.
type (
	TopicDefault = queentype.TopicDefault
	Truncation   = queentype.Truncation
	Truncated    = queentype.Truncated
	Queue        = queentype.Queue
	QueueRef     = queentype.QueueRef
	PartitionRef = queentype.PartitionRef
	NewQueue     = queentype.NewQueue
	Partition    = queentype.Partition
	QueueAnswer  = queentype.QueueAnswer
)

// Special values and limits for queues and partitions.
const (
	// ToLogEnd, as Truncation.Before, deletes all messages.
	ToLogEnd = maintenance.ToLogEnd
	// NameBytesMax limits the names of queues, partitions and groups.
	NameBytesMax = model.NameBytesMax
	// DefaultPartition is the partition of a native push that names none.
	DefaultPartition = model.DefaultPartition
	// ClusterDefaultPrefix, followed by the name of a topic config, is the key of that
	// config's cluster-wide default in QueueOptions.Configs.
	ClusterDefaultPrefix = model.ClusterDefaultPrefix
)

// ValidateName checks a queue's, partition's or group's name: 1 to 249 bytes of
// UTF-8 without control characters. what names it in the error.
func ValidateName(what string, name string) error { return model.ValidateName(what, name) }

// Configure creates the queue or changes its options, under its row lock.
func (e *Engine) Configure(ctx context.Context, name string, p OptionsPatch) (Configured, error) {
	return e.admin.Configure(ctx, name, p)
}

// Queues describes queues, with one result per ref, in order.
func (e *Engine) Queues(ctx context.Context, refs []QueueRef) ([]QueueAnswer, error) {
	return e.admin.Queues(ctx, refs)
}

// CatalogVersion returns a cached value that changes about a second after any broker
// changes a queue or its partitions. Compare it for equality only.
func (e *Engine) CatalogVersion() int64 {
	return e.catalog.CatalogVersion()
}

// AllQueues lists every queue by name. The slice is shared and must not be modified. It is
// reused while PostgreSQL reports the same catalog version.
func (e *Engine) AllQueues(ctx context.Context) ([]Queue, error) {
	return e.catalog.AllQueues(ctx)
}

// CreateQueue creates a queue with a fixed set of partitions, like a Kafka topic.
func (e *Engine) CreateQueue(ctx context.Context, n NewQueue) (Queue, error) {
	return e.admin.CreateQueue(ctx, n)
}

// Inbound counts the timers and outbox rows under a queue's name.
func (e *Engine) Inbound(ctx context.Context, name string) (Inbound, error) {
	return e.admin.Inbound(ctx, name)
}

// DeleteQueue deletes the queue's timers and outbox rows, and frees the name. The other rows are removed in the background. It works
// even when the database disk is full. Once it has returned, no broker that can reach the
// database serves the queue.
func (e *Engine) DeleteQueue(ctx context.Context, ref QueueRef) (Queue, error) {
	return e.admin.DeleteQueue(ctx, ref)
}

// DeleteQueues is DeleteQueue for several queues, with one result per ref. It waits
// for the caches of other brokers only once.
func (e *Engine) DeleteQueues(ctx context.Context, refs []QueueRef) []QueueAnswer {
	return e.admin.DeleteQueues(ctx, refs)
}

// Partitions reads a page of partitions and their watermarks from PostgreSQL, starting at
// number from. limit defaults to, and is capped at, LagPageMax. next is the start of the
// following page, or 0 after the last page.
func (e *Engine) Partitions(ctx context.Context, name string, from, limit int) (page []Partition, next int, err error) {
	return e.admin.Partitions(ctx, name, from, limit)
}

// AddPartitions grows a Kafka topic to count partitions. With validate it is a dry run. It
// returns ErrInvalidPartitions if count is not an increase, and ErrInvalidRequest for an
// HTTP queue, whose partitions are created on first use.
func (e *Engine) AddPartitions(ctx context.Context, name string, count int, validate bool) (Queue, error) {
	q, err := e.admin.AddPartitions(ctx, name, count, validate)
	if err != nil || validate {
		return q, err
	}
	if warning := keycheck.Of(e).Dependents(ctx, q.ID).GrowthWarning(name); warning != "" {
		e.log.Warn("added partitions move the keys of a topic", "queue", name, "partitions", count, "detail", warning)
	}
	return q, nil
}

// TopicDefaults returns the values of the cluster-wide defaults by topic config name.
func (e *Engine) TopicDefaults(ctx context.Context) (map[string]string, error) {
	return e.admin.TopicDefaults(ctx)
}

// SetTopicDefaults changes cluster-wide defaults, by topic config name, for existing
// and future topics. A nil entry removes a default. The change is atomic.
func (e *Engine) SetTopicDefaults(ctx context.Context, changes map[string]*TopicDefault) error {
	return e.admin.SetTopicDefaults(ctx, changes)
}

// Truncate raises log start offsets. Lower offsets become unreadable at once, and
// retention deletes their rows later. The ids of deleted messages are still deduplicated.
// Unfinished replays of lower offsets become dead letters again.
func (e *Engine) Truncate(ctx context.Context, ts []Truncation) []Truncated {
	return e.retention.Truncate(ctx, ts)
}

// IsInternalTopic reports whether name is one of Kafka's internal topics, such as
// __consumer_offsets. Clients cannot write to them.
func IsInternalTopic(name string) bool { return model.IsInternalTopic(name) }
