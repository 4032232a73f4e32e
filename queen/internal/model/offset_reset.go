package model

// OffsetReset says where a share group starts in a topic that it has not read before.
type OffsetReset int8

// The values of OffsetReset.
const (
	ResetLatest OffsetReset = iota
	ResetEarliest
	ResetByDuration
)
