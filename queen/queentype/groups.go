package queentype

import (
	"fmt"
	"time"

	"queenmq/store"
)

// Cursor is a group's committed offset in a partition: the next offset to read.
type Cursor struct {
	Partition   PartitionRef // FetchOffsets sets both name and topic id
	Offset      int64        // −1 if none is stored; committing a negative offset means start over
	Epoch       int32        // leader epoch sent by the client, or −1
	Metadata    string       // at most 4,096 bytes
	CommittedAt time.Time
	Err         error
}

// Expiry selects the offsets of a group to expire.
type Expiry struct {
	Age time.Duration // minimum time since the offset's Kafka commit
	// Live means the group has members; its offsets in Topics are kept. An empty group keeps
	// all offsets if it had members less than Seen ago.
	Live   bool
	Topics []string
	Seen   time.Duration
}

// SeekTo is the target of a seek. Set exactly one of Start, End, Time and Offset.
type SeekTo struct {
	Start  bool      // the log start
	End    bool      // the last stable offset, for new messages only
	Time   time.Time // the first message with this timestamp or later, or else the log end; it must not lie in the future
	Offset *int64    // this offset in each selected partition
	DryRun bool      // return the result, but move nothing
}

// Sought is a group's offset in a partition after Seek.
type Sought struct {
	Partition   string
	PartitionID int64
	Number      int
	Offset      int64
	// Skipped counts the offsets below Offset that the group had yet to finish when the seek began.
	Skipped int64
	// Gone means that the log no longer reaches back to the target. For Start, it means that all messages were deleted.
	Gone bool
}

// GroupDeletion selects the offsets of a group to delete.
type GroupDeletion struct {
	Group string // empty: the default group
	Queue string // empty: all queues
	// KeepSubscriptions makes the group restart from its subscriptions.
	KeepSubscriptions bool
	// Force removes Kafka consumers and ends leases and record locks, instead of failing with
	// ErrGroupNotEmpty.
	Force bool
	// IgnoreMembers neither checks for nor removes Kafka consumers. Set it if none reads Queue.
	IgnoreMembers bool
}

// GroupMembership describes a Kafka group as its coordinator sees it. The Kafka listener
// provides it.
type GroupMembership struct {
	State    string // Kafka's name, such as Stable or Empty
	Protocol string // classic, consumer or share; empty if the coordinator does not hold the group
	Assignor string
	Members  []GroupMember
}

// GroupMember is a member of a Kafka group.
type GroupMember struct {
	ID, InstanceID string
	ClientID, Host string
	Assigned       map[string][]int32 // partition numbers by topic
}

// MetadataBytesMax limits the metadata of a committed offset, like Kafka's
// offset.metadata.max.bytes.
const MetadataBytesMax = 4096

// The orders that a group can keep.
const (
	OrderPartition = "partition"
	OrderKey       = "key"
	OrderNone      = "none"
)

// GroupByKey is the kind by which store.DB.Subscribe names an unordered group that keeps order by key.
const GroupByKey store.GroupKind = "key"

// Orders returns the names of the orders.
func Orders() []string { return []string{OrderPartition, OrderKey, OrderNone} }

// OrderOf names the order that the stored flags of a group or a queue stand for.
func OrderOf(unordered, byKey bool) string {
	switch {
	case byKey:
		return OrderKey
	case unordered:
		return OrderNone
	}
	return OrderPartition
}

// DescribeKind returns a group's kind and order in words.
func DescribeKind(kind store.GroupKind, byKey bool) string {
	switch {
	case byKey && kind == store.GroupShare:
		return "share, ordered by key"
	case byKey:
		return "ordered by key"
	}
	return string(kind)
}

// clockSkewMax is how far a client's clock may be ahead of the broker's.
const clockSkewMax = 5 * time.Second

// ValidateGroupTime checks a time at which a group starts or to which it seeks. With one in the future, it would skip messages
// that nobody has seen.
func ValidateGroupTime(at time.Time) error {
	if now := time.Now(); at.After(now.Add(clockSkewMax)) {
		return fmt.Errorf("%w: the time %s lies in the future, because it is now %s; check its time zone, or seek to the end to skip all stored messages",
			ErrInvalidRequest, at.UTC().Format(time.RFC3339), now.UTC().Format(time.RFC3339))
	}
	return nil
}

// OffsetReset says where a share group starts in a topic that it has not read before.
type OffsetReset int8

// The values of OffsetReset.
const (
	ResetLatest OffsetReset = iota
	ResetEarliest
	ResetByDuration
)

// Conversion says how a group is given the order of its queue.
type Conversion struct {
	// Pause pauses the group if the conversion must wait for its running jobs.
	Pause bool
	// KeepOwnOrder refuses a group whose pops have asked for a stricter order than the queue's.
	KeepOwnOrder bool
}
