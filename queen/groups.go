package queen

import (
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
