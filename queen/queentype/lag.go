package queentype

import (
	"cmp"
	"slices"
	"time"

	"queenmq/queen/internal/private"
	"queenmq/store"
)

// Count reports queue totals and group lag.
type Count struct {
	At     time.Time     // when counting started
	Queues []QueueTotals // sorted by name
	Groups []GroupLag    // sorted by group, then queue

	countState //nolint:unused // reached through package private
}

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

	partitionLagState //nolint:unused // reached through package private
}

// CompletedEnd returns an offset above every offset that the group has completed.
func (l *PartitionLag) CompletedEnd() int64 {
	if n := len(l.Ahead); n > 0 {
		return l.Ahead[n-1] + 1
	}
	return max(l.Position, private.PartitionLagOf(l).AcquiredTo)
}

// Status reports whether the group has completed an offset, or holds a lease on it.
func (l *PartitionLag) Status(offset int64) (completed, leased bool) {
	state := private.PartitionLagOf(l)
	if offset < state.AcquiredTo {
		i, _ := slices.BinarySearchFunc(state.Unfinished, offset, func(r []int64, o int64) int { return cmp.Compare(r[1], o) })
		if i < len(state.Unfinished) && offset >= state.Unfinished[i][0] {
			return false, state.Unfinished[i][2] == 1
		}
		_, waiting := slices.BinarySearch(state.Waiting, offset)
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
	// FromQueue and From are the queue name and partition number at which the page starts.
	FromQueue string
	From      int
	Limit     int // page size; 0 means LagPageMax
}

// PositionsPage is a page of a group's lag by partition.
type PositionsPage struct {
	Partitions []PartitionLag // sorted by queue and number
	More       bool           // another page starts at NextQueue and Next
	NextQueue  string
	Next       int
}

type partitionLagState = private.Field[private.PartitionLag] //nolint:unused // reached through package private

type countState = private.Field[private.Count] //nolint:unused // reached through package private
