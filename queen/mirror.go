package queen

import (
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
