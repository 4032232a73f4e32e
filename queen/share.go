package queen

import (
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
