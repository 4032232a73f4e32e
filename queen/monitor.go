package queen

import (
	"queenmq/queen/queentype"
	"queenmq/store"
)

// The package that defines each type documents its fields and methods.
type (
	Usage      = queentype.Usage
	QueueUsage = queentype.QueueUsage
	GroupUsage = queentype.GroupUsage

	// DatabaseHealth describes the PostgreSQL server.
	DatabaseHealth = store.Health
	// StorageUse is a measurement against Config.StorageBytesMax.
	StorageUse = store.StorageUse
)
