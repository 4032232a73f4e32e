package queentype

import "time"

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
