package queen

import (
	"context"

	"queenmq/queen/internal/model"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// ErrMirrored is the ErrPolicy of a write to a topic that is being copied from Kafka.
var ErrMirrored = model.ErrMirrored

// ErrMirrorConflict is the ErrPolicy of a topic that cannot be a mirror of the given source.
var ErrMirrorConflict = model.ErrMirrorConflict

// The package that defines each type documents its fields and methods.
type (
	MirrorSpec     = queentype.MirrorSpec
	MirrorState    = queentype.MirrorState
	ImportItem     = queentype.ImportItem
	Imported       = queentype.Imported
	MirrorPosition = queentype.MirrorPosition
	MirrorBatches  = queentype.MirrorBatches

	// ImportStatus is the outcome of an ImportItem.
	ImportStatus = store.ImportStatus
	// Mirror is a topic that is or was copied from Kafka.
	Mirror = store.Mirror
	// MirrorSource identifies the Kafka topic that a mirror copies.
	MirrorSource = store.MirrorSource
	// MirrorPartition is the extent of a mirrored partition.
	MirrorPartition = store.MirrorPartition
	// MirrorReport is the progress of a mirrored topic.
	MirrorReport = store.MirrorReport
	// Promotion holds the conditions of PromoteMirror.
	Promotion = store.Promotion
	// MirrorTransaction is a transactional id of a mirror's source.
	MirrorTransaction = store.MirrorTransaction
	// MirrorGroup is the result of the last MirrorOffsets call for a group.
	MirrorGroup = store.MirrorGroup
	// MirrorGroupCopy is the result of CopyMirrorGroup.
	MirrorGroupCopy = store.MirrorGroupCopy
)

// The outcomes of an ImportItem without an error.
const (
	ImportStored   = store.ImportStored
	ImportMoved    = store.ImportMoved // the partition did not end at From, or only the first batches were stored; continue at End
	ImportPromoted = store.ImportPromoted
	ImportUnknown  = store.ImportUnknown // the topic was deleted, was never mirrored, or lacks the partition
)

// CheckMirror returns the conflict that BeginMirror would, and changes nothing.
func (e *Engine) CheckMirror(ctx context.Context, s MirrorSpec) error { return e.mirrors.Check(ctx, s) }

// BeginMirror makes an existing, empty topic a mirror, or updates one, and adds the missing
// partitions. Until PromoteMirror, only Import writes to the topic and retention does not apply.
func (e *Engine) BeginMirror(ctx context.Context, s MirrorSpec) error { return e.mirrors.Begin(ctx, s) }

// Import stores record batches at their source offsets, with one result per item. After an error,
// the same items may be sent again.
func (e *Engine) Import(ctx context.Context, items []ImportItem) ([]Imported, error) {
	return e.writer.Import(ctx, items)
}

// MirrorBatches reads a topic that is still mirrored, so that it can be compared with its source.
func (e *Engine) MirrorBatches(ctx context.Context, at PartitionRef, offset int64) (MirrorBatches, error) {
	return e.mirrors.Batches(ctx, at, offset)
}

// CopyMirrorGroup gives a group its position on the source, in each topic in which it was not used here.
func (e *Engine) CopyMirrorGroup(ctx context.Context, p MirrorPosition) (MirrorGroupCopy, error) {
	return e.mirrors.CopyOffsets(ctx, p)
}

// MirrorOffsets is CopyMirrorGroup for the Kafka group with an id. With share, the offsets are the
// start offsets of a share group.
func (e *Engine) MirrorOffsets(ctx context.Context, id string, share bool, offsets []Cursor) (MirrorGroup, error) {
	copied, err := e.CopyMirrorGroup(ctx, MirrorPosition{GroupID: id, Share: share, Offsets: offsets})
	return copied.MirrorGroup, err
}

// MirrorTransactions stores transactional ids of the source, so that EndTxn accepts a repeat of the
// commits that were made there. They expire like other transactional ids.
func (e *Engine) MirrorTransactions(ctx context.Context, list []MirrorTransaction) error {
	return e.mirrors.CopyTransactions(ctx, list)
}

// ReportMirrors stores the progress of mirrored topics.
func (e *Engine) ReportMirrors(ctx context.Context, reports []MirrorReport) error {
	return e.mirrors.Report(ctx, reports)
}

// PromoteMirror makes a mirrored topic writable. It may be repeated.
func (e *Engine) PromoteMirror(ctx context.Context, topic string, p Promotion) error {
	return e.mirrors.Promote(ctx, topic, p)
}

// Mirror returns a topic that is or was mirrored. Any other topic is ErrUnknownQueue.
func (e *Engine) Mirror(ctx context.Context, topic string) (MirrorState, error) {
	return e.mirrors.State(ctx, topic)
}

// Mirrors lists the topics and groups that are or were mirrored, by name.
func (e *Engine) Mirrors(ctx context.Context) ([]Mirror, []MirrorGroup, error) {
	return e.mirrors.List(ctx)
}
