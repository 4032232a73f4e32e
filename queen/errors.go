package queen

import (
	"queenmq/queen/internal/model"
	"queenmq/queen/queentype"
)

// Package [queentype] documents the fields and methods of these types.
type (
	RecordError  = queentype.RecordError
	RecordErrors = queentype.RecordErrors
)

// The errors that Engine methods return. Compare them with errors.Is. The text that
// wraps them is safe to show to clients.
var (
	// ErrOutcomeUnknown: the commit's response was lost and retries timed out. The write may
	// have committed. Retry it.
	ErrOutcomeUnknown = model.ErrOutcomeUnknown
	// ErrUnavailable: PostgreSQL is unreachable or temporarily rejects calls. Nothing was
	// written. Retry.
	ErrUnavailable = model.ErrUnavailable
	// ErrStorageFull: nothing was written, PostgreSQL has no space left.
	ErrStorageFull = model.ErrStorageFull
	// ErrTimedOut: the deadline of the request passed before anything was written.
	ErrTimedOut = model.ErrTimedOut
	// ErrOverloaded: a limit on bytes or requests in flight is reached; nothing was written.
	ErrOverloaded = model.ErrOverloaded
	// ErrClosing: this broker is shutting down; nothing was written.
	ErrClosing = model.ErrClosing
	// ErrUnknownQueue: no queue of that name exists.
	ErrUnknownQueue = model.ErrUnknownQueue
	// ErrUnknownQueueID: no queue has that topic id (KIP-516).
	ErrUnknownQueueID = model.ErrUnknownQueueID
	// ErrUnknownPartition: the queue exists, the partition does not.
	ErrUnknownPartition = model.ErrUnknownPartition
	// ErrQueueExists: the name is taken.
	ErrQueueExists = model.ErrQueueExists
	// ErrQueueConflict is the ErrPolicy of a declaration that an existing queue contradicts.
	ErrQueueConflict = model.ErrQueueConflict
	// ErrInvalidName: a name is empty, too long or has invalid characters.
	ErrInvalidName = model.ErrInvalidName
	// ErrInvalidPartitions: a partition count is out of range.
	ErrInvalidPartitions = model.ErrInvalidPartitions
	// ErrInvalidConfig: an option is unknown or its value is invalid.
	ErrInvalidConfig = model.ErrInvalidConfig
	// ErrPolicy: the queue's configuration forbids the operation.
	ErrPolicy = model.ErrPolicy
	// ErrInvalidRequest: the request is inconsistent or incomplete.
	ErrInvalidRequest = model.ErrInvalidRequest
	// ErrCorruptBatch: a record batch whose CRC or length does not match its bytes.
	ErrCorruptBatch = model.ErrCorruptBatch
	// ErrInvalidRecord: a record batch that is well formed but not allowed.
	ErrInvalidRecord = model.ErrInvalidRecord
	// ErrInvalidTimestamp: a record's timestamp is outside the queue's limits.
	ErrInvalidTimestamp = model.ErrInvalidTimestamp
	// ErrTooLarge: a batch or message is larger than the queue allows.
	ErrTooLarge = model.ErrTooLarge
	// ErrUnsupportedCompression: the batch uses an unknown codec.
	ErrUnsupportedCompression = model.ErrUnsupportedCompression
	// ErrTransactional: transactional ids and batches are not served.
	ErrTransactional = model.ErrTransactional
	// ErrOutOfOrderSequence: a gap in a producer's sequence numbers.
	ErrOutOfOrderSequence = model.ErrOutOfOrderSequence
	// ErrDuplicateSequence: a retried batch is older than the producer's last five. See AppendItem.StartsAtZero.
	ErrDuplicateSequence = model.ErrDuplicateSequence
	// ErrProducerFenced: a newer epoch of this producer id has written.
	ErrProducerFenced = model.ErrProducerFenced
	// ErrUnknownProducer: a sequence above 0 from a producer this partition does not know.
	ErrUnknownProducer = model.ErrUnknownProducer
	// ErrOffsetOutOfRange: an offset below the log start or above the log end.
	ErrOffsetOutOfRange = model.ErrOffsetOutOfRange
	// ErrFencedEpoch: the client's leader epoch is older than the log's.
	ErrFencedEpoch = model.ErrFencedEpoch
	// ErrUnknownEpoch: the client's leader epoch is newer than the log's.
	ErrUnknownEpoch = model.ErrUnknownEpoch
	// ErrReadAgain: a partition of a ReadSession may have changed while a read waited.
	ErrReadAgain = model.ErrReadAgain
	// ErrInvalidGroup: a consumer group id that is empty or not allowed.
	ErrInvalidGroup = model.ErrInvalidGroup
	// ErrNotCoordinator: another broker now coordinates the group; nothing was written.
	ErrNotCoordinator = model.ErrNotCoordinator
	// ErrUnknownGroup: the group has neither members nor committed offsets.
	ErrUnknownGroup = model.ErrUnknownGroup
	// ErrGroupNotEmpty: the group still has members.
	ErrGroupNotEmpty = model.ErrGroupNotEmpty
	// ErrMetadataTooLarge: the text stored with an offset is too long.
	ErrMetadataTooLarge = model.ErrMetadataTooLarge
	// ErrLeaseLost: the ack's lease has ended or never existed.
	ErrLeaseLost = model.ErrLeaseLost
	// ErrUnresolvable: no message has the given id.
	ErrUnresolvable = model.ErrUnresolvable
	// Errors lists all the errors that the engine returns.
	Errors = model.Errors
)
