package queen

import (
	"context"
	"time"

	"queenmq/queen/internal/offsets"
	"queenmq/queen/queentype"
)

// Package [queentype] documents the fields and methods of these types.
type (
	Cursor        = queentype.Cursor
	Expiry        = queentype.Expiry
	SeekTo        = queentype.SeekTo
	Sought        = queentype.Sought
	GroupDeletion = queentype.GroupDeletion
)

// MetadataBytesMax limits the metadata of a committed offset, like Kafka's
// offset.metadata.max.bytes.
const MetadataBytesMax = offsets.MetadataBytesMax

// OldOffsets calls f, in name order, for each group with a Kafka commit at least age old.
// It stops at the first error.
func (e *Engine) OldOffsets(ctx context.Context, age time.Duration, f func(group string) error) error {
	return e.groupOffsets.OldOffsets(ctx, age, f)
}

// GroupsSeen records for ExpireOffsets that the groups recently had members. It deletes
// the records of groups that have no offsets and were last seen more than retention ago.
func (e *Engine) GroupsSeen(ctx context.Context, ids []string, retention time.Duration) (err error) {
	return e.groupOffsets.GroupsSeen(ctx, ids, retention)
}

// ExpireOffsets deletes a group's expired offsets under its coordinator's fence and
// returns their number. Offsets leased or last written by an HTTP consumer never expire.
func (e *Engine) ExpireOffsets(ctx context.Context, group string, fence Fence, x Expiry) (int, error) {
	return e.groupOffsets.ExpireOffsets(ctx, group, fence, x)
}

// Groups returns the sorted names of groups with committed offsets, except the default
// group.
func (e *Engine) Groups(ctx context.Context) ([]string, error) {
	return e.groupOffsets.Groups(ctx)
}

// HasPositions reports whether a group has a committed offset in an existing queue.
func (e *Engine) HasPositions(ctx context.Context, group string) (bool, error) {
	return e.groupOffsets.HasPositions(ctx, group)
}

// DeleteGroup deletes a group's offsets and subscriptions under its coordinator's fence.
// It returns ErrUnknownGroup if there are none, and ErrGroupNotEmpty if an HTTP consumer
// holds a lease. The coordinator must check for Kafka members. A failed call may be partly
// applied and is safe to retry.
func (e *Engine) DeleteGroup(ctx context.Context, group string, fence Fence) error {
	return e.groupOffsets.DeleteGroup(ctx, group, fence)
}

// DeleteGroupOffsets deletes a group's offsets at any broker. It returns ErrUnknownGroup if there
// are none. Unless forced, it returns ErrGroupNotEmpty if the group has a Kafka consumer, a lease
// or a locked record. Members of share groups are not stored, so package admin checks for them.
// A failed call may be partly applied and is safe to retry.
func (e *Engine) DeleteGroupOffsets(ctx context.Context, d GroupDeletion) error {
	return e.groupOffsets.Delete(ctx, d)
}

// DeleteGroupFrom is DeleteGroupOffsets without force.
func (e *Engine) DeleteGroupFrom(ctx context.Context, group, queueName string, subscriptions bool) error {
	return e.DeleteGroupOffsets(ctx, GroupDeletion{Group: group, Queue: queueName, KeepSubscriptions: !subscriptions})
}

// DeleteOffsets deletes a group's offsets in the given partitions under its coordinator's
// fence. It returns one error per partition; a missing offset is not an error.
func (e *Engine) DeleteOffsets(ctx context.Context, group string, fence Fence, refs []PartitionRef) ([]error, error) {
	return e.groupOffsets.DeleteOffsets(ctx, group, fence, refs)
}

// SetSubscription makes a group start with messages stored after at, in partitions where
// it has no offset. It refuses a time in the future, and returns ErrUnknownGroup if the group is in no queue.
func (e *Engine) SetSubscription(ctx context.Context, group string, at time.Time) error {
	return e.groupOffsets.SetSubscription(ctx, group, at)
}

// Seek sets a group's offset in the named partition, or in all partitions of the queue. An empty
// group is the default group. Partitions created later start at 0. A failed call may be partly
// applied and is safe to retry.
//
// Running consumers cannot undo a seek. Their leases in these partitions end, and offsets
// pending in transactions are dropped. All Kafka consumers are removed from the group, so they
// rejoin and continue at its committed offsets.
func (e *Engine) Seek(ctx context.Context, group, queueName, partitionName string, to SeekTo) ([]Sought, error) {
	return e.groupOffsets.Seek(ctx, group, queueName, partitionName, to)
}

// SeekPage is Seek for up to 2,000 partitions, starting at number from. next is the start of the
// following page, or 0 after the last. The page at 0 checks to.Offset against all partitions.
func (e *Engine) SeekPage(ctx context.Context, group, queueName string, from int, to SeekTo) (page []Sought, next int, err error) {
	return e.groupOffsets.SeekPage(ctx, group, queueName, from, to)
}

// CommitOffsets stores a group's offsets under its coordinator's fence and returns a
// result per partition. A rejected partition does not affect the others. If a later SQL
// call fails, earlier offsets stay committed and the rest carry the error. Offsets are
// stored as given. An HTTP consumer resumes at the log start if the offset is below it, at
// the commit-time log end if it is above that, and at the point of loss if a failover lost
// messages. A non-nil error means that nothing is known to be stored; ErrNotCoordinator
// means another broker owns the group.
func (e *Engine) CommitOffsets(ctx context.Context, group string, fence Fence, cs []Cursor) ([]Cursor, error) {
	return e.groupOffsets.CommitOffsets(ctx, group, fence, cs)
}

// SubscribeKafkaGroup records that a member of a Kafka consumer group begins to read queues, as the
// group's first commit in a queue also does. It has an effect only on queues with named partitions:
// the group starts at the beginning of those that are created later, and DeleteCompleted waits for it
// there. The subscription ends when the group has neither offsets nor members there.
func (e *Engine) SubscribeKafkaGroup(ctx context.Context, group string, queues []QueueRef) error {
	return e.groupOffsets.Subscribe(ctx, group, queues)
}

// FetchOffsets returns a group's committed offsets, or all of them if refs is nil. A partition
// without one has offset −1, or its log start if it was created after SubscribeKafkaGroup.
func (e *Engine) FetchOffsets(ctx context.Context, group string, refs []PartitionRef) ([]Cursor, error) {
	return e.groupOffsets.FetchOffsets(ctx, group, refs)
}
