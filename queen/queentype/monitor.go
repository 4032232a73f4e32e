package queentype

import (
	"time"

	"queenmq/queen/internal/private"
)

// Usage is a Count with sizes, write totals and dead letters.
type Usage struct {
	At     time.Time    // when counting started
	Queues []QueueUsage // sorted by name
	Groups []GroupUsage // sorted by group, then queue

	usageState //nolint:unused // reached through package private
}

// QueueUsage holds a queue's totals across all brokers.
type QueueUsage struct {
	QueueTotals
	ID            int64
	Appended      int64 // sum of the log end offsets
	AppendedBytes int64 // bytes ever written, as served
	SizeBytes     int64 // bytes retained, as served
	DeadLetters   int64
	OldestAge     time.Duration // the highest of its groups
}

// GroupUsage is a group's progress in one queue.
type GroupUsage struct {
	GroupLag
	OffsetSum float64 // sum of the committed offsets
}

type usageState = private.Field[private.Usage] //nolint:unused // reached through package private
