package queen

import (
	"context"

	"queenmq/queen/queentype"
	"queenmq/store"
)

// The package that defines each type documents its fields and methods.
type (
	Usage      = queentype.Usage
	QueueUsage = queentype.QueueUsage
	GroupUsage = queentype.GroupUsage

	// DatabaseHealth describes the PostgreSQL server.
	DatabaseHealth = store.Health
	// StorageUse is a measurement against Config.StorageBytesMax.
	StorageUse = store.StorageUse
)

// DatabaseHealth returns the state of PostgreSQL, cached for 5 seconds or more.
func (e *Engine) DatabaseHealth(ctx context.Context) (DatabaseHealth, error) {
	return e.monitor.Health(ctx)
}

// Usage reports on all queues, cached for 5 seconds or more; see Usage.At. The result is
// shared and must not be modified.
func (e *Engine) Usage(ctx context.Context) (*Usage, error) { return e.monitor.Usage(ctx) }
