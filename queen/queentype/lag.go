package queentype

import (
	"cmp"
	"context"
	"slices"
	"time"

	"queenmq/store"
)

// Count reports queue totals and group lag.
type Count struct {
	At     time.Time     // when counting started
	Queues []QueueTotals // sorted by name
	Groups []GroupLag    // sorted by group, then queue
	// HTTP has the groups that HTTP workers have popped for. Only a count of all queues sets it.
	HTTP map[GroupQueue]bool
}

// GroupQueue names a group in a queue. An empty Group is the default group.
type GroupQueue struct{ Group, Queue string }

// GroupLag is a group's lag in one queue.
type GroupLag struct {
	Group, Queue string // an empty Group is the default group
	Partitions   int    // partitions in the queue
	Positions    int    // partitions with a committed offset
	Behind       int    // partitions with lag
	Pending      int64  // total lag in offsets
	Leases       int    // batches leased now
	CommittedAt  time.Time
	// OldestAt is when the oldest pending message was stored, or zero without lag. OldestAge
	// is the longest time that a pending message has been due, by the database's clock. It does not
	// count a delivery delay or a retry delay.
	OldestAt  time.Time
	OldestAge time.Duration
	Kind      store.GroupKind
	Paused    bool
	KeyOrder  bool // it keeps order by key
}

// PartitionLag is a group's lag in one partition. Without a committed offset, it is
// measured from the group's starting point.
type PartitionLag struct {
	Group, Queue     string // an empty Group is the default group
	Partition        string
	PartitionID      int64
	Number           int
	LogStart, LogEnd int64
	Position         int64 // first pending offset, never below the log start
	Known            bool  // the group has a committed offset
	// Ahead lists the completed offsets above Position, in ascending order.
	Ahead       []int64
	Pending     int64 // lag in offsets, excluding Ahead
	CommittedAt time.Time
	// LeaseEnd is the last offset under a live lease, −1 without one.
	LeaseEnd   int64
	LeaseUntil time.Time
	OldestAt   time.Time // as in GroupLag
	OldestAge  time.Duration
	Kind       store.GroupKind
	Paused     bool // the group, in this queue; set only by GroupPositions
	KeyOrder   bool // likewise: it keeps order by key

	// These describe record locks, for Status. See store.LagRow.
	AcquiredTo int64
	Unfinished [][]int64
	Waiting    []int64
	ReadyAt    time.Time
	// LoadWaiting, unless it is nil, returns Waiting from one offset to another. See PositionsQuery.SkipWaiting.
	LoadWaiting func(ctx context.Context, first, last int64) ([]int64, error)
}

// CompletedEnd returns an offset above every offset that the group has completed.
func (l *PartitionLag) CompletedEnd() int64 {
	if n := len(l.Ahead); n > 0 {
		return l.Ahead[n-1] + 1
	}
	return max(l.Position, l.AcquiredTo)
}

// Status reports whether the group has completed an offset, or holds a lease on it.
func (l *PartitionLag) Status(offset int64) (completed, leased bool) {
	if offset < l.AcquiredTo {
		i, _ := slices.BinarySearchFunc(l.Unfinished, offset, func(r []int64, o int64) int { return cmp.Compare(r[1], o) })
		if i < len(l.Unfinished) && offset >= l.Unfinished[i][0] {
			return false, l.Unfinished[i][2] == 1
		}
		_, waiting := slices.BinarySearch(l.Waiting, offset)
		return !waiting, false
	}
	_, ahead := slices.BinarySearch(l.Ahead, offset)
	completed = ahead || offset < l.Position
	return completed, !completed && offset <= l.LeaseEnd
}

// Depth is the backlog of one partition.
type Depth struct {
	Partition   string
	PartitionID int64
	Number      int
	Pending     int64
}

// QueueTotals summarizes a queue's contents.
type QueueTotals struct {
	Queue      string
	Partitions int
	Messages   int64 // sum of log end minus log start
	Pending    int64 // sum of Depth for a nil group
	Groups     int
}

// PositionsQuery selects the partitions for GroupPositions.
type PositionsQuery struct {
	Group     string // empty: the default group
	Queue     string // empty: every queue that the group is in
	Partition string // requires Queue; empty: all partitions
	Numbers   []int  // requires Queue; unless it is empty, the page has exactly these partitions
	// FromQueue and From are the queue name and partition number at which the page starts.
	FromQueue string
	From      int
	Limit     int // page size; 0 means LagPageMax
	// SkipWaiting leaves out the offsets that wait for a retry or a key, which may be millions.
	// PartitionLag.Status is then valid only after LoadWaiting.
	SkipWaiting bool
}

// PositionsPage is a page of a group's lag by partition.
type PositionsPage struct {
	Partitions []PartitionLag // sorted by queue and number
	More       bool           // another page starts at NextQueue and Next
	NextQueue  string
	Next       int
}
