package queentype

import "time"

// Usage is a Count with sizes, write totals and dead letters.
type Usage struct {
	At      time.Time     // when counting started
	Queues  []QueueUsage  // sorted by name
	Groups  []GroupUsage  // sorted by group, then queue
	Failing []FailingJobs // sorted by FailuresMax, descending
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

// FailingJobs counts a group's unfinished jobs that have failed.
type FailingJobs struct {
	GroupQueue
	Jobs        int64
	Held        int64 // also counted in Jobs, unless they were held without a failure
	Expired     int64 // deleted unfinished in the last hour; not counted in Jobs
	FailuresMax int   // of one job
}
