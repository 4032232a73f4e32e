package queen

import "queenmq/store"

// OutboxBacklog counts the messages that were pushed from SQL and are not in the log.
type OutboxBacklog = store.OutboxBacklog
