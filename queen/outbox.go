package queen

import (
	"context"

	"queenmq/store"
)

// OutboxBacklog counts the messages that were pushed from SQL and are not in the log.
type OutboxBacklog = store.OutboxBacklog

// OutboxBacklog returns the totals of the outbox, cached for 5 seconds or more.
func (e *Engine) OutboxBacklog(ctx context.Context) (OutboxBacklog, error) {
	return e.monitor.OutboxBacklog(ctx)
}
