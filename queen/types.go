package queen

import "queenmq/queen/queentype"

// These are the arguments and results of the engine's calls. Package [queentype] documents their fields.
type (
	BrokerConfig  = queentype.BrokerConfig
	Message       = queentype.Message
	Header        = queentype.Header
	Pushed        = queentype.Pushed
	PushStatus    = queentype.PushStatus
	PopRequest    = queentype.PopRequest
	Popped        = queentype.Popped
	StoredMessage = queentype.StoredMessage
	Ack           = queentype.Ack
	AckStatus     = queentype.AckStatus
	Acked         = queentype.Acked
	Extended      = queentype.Extended
)

// These are the arguments of Append, which stores Kafka record batches.
type (
	AppendItem   = queentype.AppendItem
	PartitionRef = queentype.PartitionRef
	QueueRef     = queentype.QueueRef
)

// The outcomes of a push.
const (
	Queued    = queentype.Queued
	Duplicate = queentype.Duplicate
	Failed    = queentype.Failed
)

// The outcomes that a consumer can report.
const (
	AckCompleted = queentype.AckCompleted
	AckFailed    = queentype.AckFailed   // counts as a failure; dead-lettered past the retry limit
	AckRetry     = queentype.AckRetry    // redelivered without counting as a failure
	AckPostpone  = queentype.AckPostpone // like AckRetry, but not counted as a delivery either
	AckDead      = queentype.AckDead     // dead-lettered immediately
)

// These errors tell a caller what to do next. Compare them with errors.Is. Package [queentype] has the others.
var (
	// ErrOutcomeUnknown means that a write may have been committed. Retry it with the same id.
	ErrOutcomeUnknown = queentype.ErrOutcomeUnknown
	// ErrUnavailable means that PostgreSQL is unreachable or rejects calls for now. Nothing was written. Retry.
	ErrUnavailable = queentype.ErrUnavailable
	// ErrLeaseLost means that the lease of an ack has ended. The message may be delivered again.
	ErrLeaseLost = queentype.ErrLeaseLost
)
