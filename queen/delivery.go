package queen

import "queenmq/queen/queentype"

// Package [queentype] documents the fields and methods of these types.
type (
	PopRequest = queentype.PopRequest
	PopAcks    = queentype.PopAcks
	Popped     = queentype.Popped
	AckStatus  = queentype.AckStatus
	Ack        = queentype.Ack
	Acked      = queentype.Acked
	Extended   = queentype.Extended
)

// The outcomes that a consumer can report.
const (
	AckCompleted = queentype.AckCompleted
	AckFailed    = queentype.AckFailed // counts as a failure; dead-lettered past the retry limit
	AckRetry     = queentype.AckRetry  // redelivered without counting as a failure
	AckDead      = queentype.AckDead   // dead-lettered immediately
	// AckPostpone is AckRetry, except that the delivery does not count towards MaxDeliveries.
	AckPostpone = queentype.AckPostpone
)
