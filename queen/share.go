package queen

import (
	"context"

	"queenmq/queen/internal/model"
	"queenmq/queen/internal/share"
)

// ShareConsumer identifies a member of a share group and its share session.
//
//	type ShareConsumer struct {
//		Group   string
//		Member  string
//		Session uuid.UUID // chosen by the caller for each share session
//	}
type ShareConsumer = share.Consumer

// ShareAckType is the outcome of a record, with the values of the Kafka protocol.
type ShareAckType = share.AckType

// ShareAckBatch acknowledges a range of offsets, with one type for all or one per offset.
//
//	type ShareAckBatch struct {
//		First, Last int64
//		Types       []ShareAckType
//	}
type ShareAckBatch = share.AckBatch

// ShareAcks holds the acknowledgements for one partition.
//
//	type ShareAcks struct {
//		Partition PartitionRef
//		Batches   []ShareAckBatch
//	}
type ShareAcks = share.PartitionAcks

// ShareFetchRequest acknowledges records, then acquires others.
//
//	type ShareFetchRequest struct {
//		ShareConsumer
//		// Acks are committed before the fetch waits, where possible in one commit with the acquisition.
//		Acks []ShareAcks
//		// Partitions are tried in random order. Each may be named once.
//		Partitions  []PartitionRef
//		MaxRecords  int  // over all partitions; 0 acquires nothing
//		RecordLimit bool // MaxRecords is exact, instead of being rounded up to the end of a batch
//		MaxBytes    int  // soft: a first batch is returned whole
//		MaxWait     time.Duration
//		// Room, if set, holds the response's share of the memory budget until it is released.
//		Room *AnswerRoom
//	}
type ShareFetchRequest = share.FetchRequest

// ShareFetchResult is the result of a ShareFetchRequest.
//
//	type ShareFetchResult struct {
//		AckErrs      []error        // one per entry of Acks
//		Partitions   []ShareFetched // one per entry of Partitions
//		LockDuration time.Duration
//		// Unsent is set if records were acquired. Call it if the response could not be sent: they
//		// become available again, and the delivery does not count.
//		Unsent func()
//	}
type ShareFetchResult = share.FetchResult

// ShareFetched holds the records acquired from one partition.
//
//	type ShareFetched struct {
//		Err error
//		// Batches are the whole record batches that hold the acquired offsets, in ascending order.
//		// They are shared and must not be modified.
//		Batches  [][]byte
//		Acquired []ShareAcquired // ascending
//	}
type ShareFetched = share.Fetched

// ShareAcquired is a range of locked offsets.
//
//	type ShareAcquired struct {
//		First, Last   int64
//		DeliveryCount int // including this delivery
//	}
type ShareAcquired = share.Acquired

// ShareOffset is a share group's position in a partition.
//
//	type ShareOffset struct {
//		Partition PartitionRef // results have both name and topic id, unless Err is set
//		Start     int64        // the lowest unfinished offset; -1 if the group has no state here
//		Lag       int64        // unfinished and never acquired offsets; -1 without state
//		Err       error
//	}
type ShareOffset = share.Offset

// The acknowledgement types of share groups.
const (
	ShareGap     = share.Gap
	ShareAccept  = share.Accept
	ShareRelease = share.Release
	ShareReject  = share.Reject
	ShareRenew   = share.Renew
)

// The errors of share groups and unordered groups.
var (
	// ErrGroupType: the name belongs to another kind of group. It wraps ErrInvalidGroup.
	ErrGroupType = model.ErrGroupType
	// ErrRecordState: the member holds no live lock on an acknowledged offset. It wraps ErrLeaseLost.
	ErrRecordState = model.ErrRecordState
)

// ShareGroupsEnabled reports, without a query, whether all brokers support share groups.
func (e *Engine) ShareGroupsEnabled() bool { return e.shares.Enabled() }

// InitShareGroup creates a share group if needed, and stores its first position in each topic
// that is new to it. Call it before assigning a topic's partitions. Unknown topics are skipped,
// and partitions added later start at 0. It returns ErrGroupType if the name is in use.
func (e *Engine) InitShareGroup(ctx context.Context, group string, topics []QueueRef) error {
	return e.shares.InitGroup(ctx, group, topics)
}

// IsShareGroup reports whether a share group of this name is stored.
func (e *Engine) IsShareGroup(ctx context.Context, group string) (bool, error) {
	return e.shares.IsGroup(ctx, group)
}

// ShareGroups returns the sorted names of the stored share groups.
func (e *Engine) ShareGroups(ctx context.Context) ([]string, error) { return e.shares.Groups(ctx) }

// ShareFetch applies acknowledgements and acquires records, on any broker. It waits until it
// has a record or a partition fails, for at most MaxWait. Without Partitions it only
// acknowledges. Malformed acknowledgements get ErrInvalidRequest, and those without a live lock
// ErrRecordState. If the call itself returns an error, nothing was done.
func (e *Engine) ShareFetch(ctx context.Context, r ShareFetchRequest) (ShareFetchResult, error) {
	return e.shares.Fetch(ctx, r)
}

// CloseShareSession releases the locks that a share session acquired in the partitions. Call it
// after the session's last fetch has returned. After an error they expire by themselves.
func (e *Engine) CloseShareSession(ctx context.Context, c ShareConsumer, partitions []PartitionRef) error {
	return e.shares.CloseSession(ctx, c, partitions)
}

// ShareOffsets returns a share group's positions in refs, or in all its topics if refs is nil.
func (e *Engine) ShareOffsets(ctx context.Context, group string, refs []PartitionRef) ([]ShareOffset, error) {
	return e.shares.Offsets(ctx, group, refs)
}

// AlterShareOffsets restarts a share group at the given offsets, creating it if needed, and
// returns one error per offset. It fails with ErrGroupNotEmpty while a record is locked. The
// coordinator must check for members.
func (e *Engine) AlterShareOffsets(ctx context.Context, group string, fence Fence, offsets []ShareOffset) ([]error, error) {
	return e.shares.AlterOffsets(ctx, group, fence, offsets)
}

// DeleteShareOffsets deletes a share group's state in topics and returns one error per topic,
// ErrUnknownQueue if there was none. It fails with ErrUnknownGroup or like AlterShareOffsets.
// DeleteGroup deletes the whole group.
func (e *Engine) DeleteShareOffsets(ctx context.Context, group string, fence Fence, topics []QueueRef) ([]error, error) {
	return e.shares.DeleteOffsets(ctx, group, fence, topics)
}
