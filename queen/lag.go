package queen

import (
	"queenmq/queen/internal/model"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// The package that defines each type documents its fields and methods.
type (
	Count          = queentype.Count
	GroupLag       = queentype.GroupLag
	PartitionLag   = queentype.PartitionLag
	Depth          = queentype.Depth
	QueueTotals    = queentype.QueueTotals
	PositionsQuery = queentype.PositionsQuery
	PositionsPage  = queentype.PositionsPage

	// GroupKind says how a group consumes a queue.
	GroupKind = store.GroupKind
	// IdleGroup is a group that has stopped reading a queue, or never started, and so keeps
	// deleteCompleted or retentionGroups from deleting messages that another group has finished.
	IdleGroup = store.IdleGroup
	// IdleGroups is the result of a search for idle groups.
	IdleGroups = store.IdleGroups
	// WorkerWarning is a queue whose deletion of completed jobs needs attention.
	WorkerWarning = store.WorkerWarning
)

// The kinds of group.
const (
	GroupOrdered   = store.GroupOrdered   // Kafka consumers or HTTP workers with a committed offset
	GroupUnordered = store.GroupUnordered // HTTP workers that lease single messages
	GroupShare     = store.GroupShare     // a Kafka share group
)

// LagPageMax limits the entries that GroupPositions, Depth and Lagging return.
const LagPageMax = model.LagPageMax
