package queen

import (
	"context"

	"queenmq/queen/internal/model"
	"queenmq/queen/queentype"
)

// Package [queentype] documents the fields and methods of these types.
type (
	ShareConsumer     = queentype.ShareConsumer
	ShareAckType      = queentype.ShareAckType
	ShareAckBatch     = queentype.ShareAckBatch
	ShareAcks         = queentype.ShareAcks
	ShareFetchRequest = queentype.ShareFetchRequest
	ShareFetchResult  = queentype.ShareFetchResult
	ShareFetched      = queentype.ShareFetched
	ShareAcquired     = queentype.ShareAcquired
	ShareOffset       = queentype.ShareOffset
)

// The acknowledgement types of share groups.
const (
	ShareGap     = queentype.ShareGap
	ShareAccept  = queentype.ShareAccept
	ShareRelease = queentype.ShareRelease
	ShareReject  = queentype.ShareReject
	ShareRenew   = queentype.ShareRenew
)

// The errors of share groups and unordered groups.
var (
	// ErrGroupType: the name belongs to another kind of group. It wraps ErrInvalidGroup.
	ErrGroupType = model.ErrGroupType
	// ErrRecordState: the member holds no live lock on an acknowledged offset. It wraps ErrLeaseLost.
	ErrRecordState = model.ErrRecordState
)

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
