package queentype

import (
	"errors"
	"fmt"
)

// The errors that the engine returns. Each listener maps them in one table. Match them
// with errors.Is; the wrapping text gives details and is safe to show to users.
var (
	// ErrOutcomeUnknown: the commit's response was lost and retries timed out. The write may
	// have committed. Retry it.
	ErrOutcomeUnknown = errors.New("outcome unknown")
	// ErrUnavailable: PostgreSQL is unreachable or temporarily rejects calls. Nothing was
	// written. Retry.
	ErrUnavailable = errors.New("database unavailable")
	// ErrStorageFull: nothing was written, PostgreSQL has no space left.
	ErrStorageFull = errors.New("storage full")
	// ErrTimedOut: the deadline of the request passed before anything was written.
	ErrTimedOut = errors.New("timed out")
	// ErrOverloaded: a limit on bytes or requests in flight is reached; nothing was written.
	ErrOverloaded = errors.New("overloaded")
	// ErrClosing: this broker is shutting down; nothing was written.
	ErrClosing = errors.New("broker is shutting down")

	// ErrUnknownQueue: no queue of that name exists.
	ErrUnknownQueue = errors.New("unknown queue")
	// ErrUnknownQueueID: no queue has that topic id (KIP-516).
	ErrUnknownQueueID = errors.New("unknown queue id")
	// ErrUnknownPartition: the queue exists, the partition does not.
	ErrUnknownPartition = errors.New("unknown partition")
	// ErrQueueExists: the name is taken.
	ErrQueueExists = errors.New("queue already exists")
	// ErrQueueConflict is the ErrPolicy of a declaration or an order that an existing queue or its groups contradict.
	ErrQueueConflict error = policyError("queue conflict")
	// ErrInvalidName: a name is empty, too long or has invalid characters.
	ErrInvalidName = errors.New("invalid name")
	// ErrInvalidPartitions: a partition count is out of range.
	ErrInvalidPartitions = errors.New("invalid partition count")
	// ErrInvalidConfig: an option is unknown or its value is invalid.
	ErrInvalidConfig = errors.New("invalid configuration")
	// ErrPolicy: the queue's configuration forbids the operation.
	ErrPolicy = errors.New("not allowed by the queue's policy")
	// ErrInvalidRequest: the request is inconsistent or incomplete.
	ErrInvalidRequest = errors.New("invalid request")

	// ErrCorruptBatch: a record batch whose CRC or length does not match its bytes.
	ErrCorruptBatch = errors.New("corrupt record batch")
	// ErrInvalidRecord: a record batch that is well formed but not allowed.
	ErrInvalidRecord = errors.New("invalid record")
	// ErrInvalidTimestamp: a record's timestamp is outside the queue's limits.
	ErrInvalidTimestamp = errors.New("invalid timestamp")
	// ErrTooLarge: a batch or message is larger than the queue allows.
	ErrTooLarge = errors.New("message too large")
	// ErrUnsupportedCompression: the batch uses an unknown codec.
	ErrUnsupportedCompression = errors.New("unsupported compression type")
	// ErrTransactional: a transactional batch came without a transactional id.
	ErrTransactional = errors.New("transactions are not supported")

	// ErrOutOfOrderSequence: a gap in a producer's sequence numbers.
	ErrOutOfOrderSequence = errors.New("out of order sequence number")
	// ErrDuplicateSequence: a retried batch is older than the producer's last five.
	ErrDuplicateSequence = errors.New("duplicate sequence number")
	// ErrProducerFenced: a newer epoch of this producer id has written.
	ErrProducerFenced = errors.New("producer epoch is fenced")
	// ErrUnknownProducer: a sequence above 0 from a producer this partition does not know.
	ErrUnknownProducer = errors.New("unknown producer id")

	// ErrOffsetOutOfRange: an offset below the log start or above the log end.
	ErrOffsetOutOfRange = errors.New("offset out of range")
	// ErrFencedEpoch: the client's leader epoch is older than the log's.
	ErrFencedEpoch = errors.New("fenced leader epoch")
	// ErrUnknownEpoch: the client's leader epoch is newer than the log's.
	ErrUnknownEpoch = errors.New("unknown leader epoch")
	// ErrReadAgain: a partition of a ReadSession may have changed while a read waited.
	ErrReadAgain = errors.New("a partition of the read session has changed")

	// ErrInvalidGroup: a consumer group id that is empty or not allowed.
	ErrInvalidGroup = errors.New("invalid consumer group")
	// ErrNotCoordinator: another broker now coordinates the group; nothing was written.
	ErrNotCoordinator = errors.New("not the coordinator of the group")
	// ErrUnknownGroup: the group has neither members nor committed offsets.
	ErrUnknownGroup = errors.New("unknown consumer group")
	// ErrGroupNotEmpty: the group still has members.
	ErrGroupNotEmpty = errors.New("consumer group is not empty")
	// ErrMetadataTooLarge: the text stored with an offset is too long.
	ErrMetadataTooLarge = errors.New("offset metadata too large")
	// ErrLeaseLost: the ack's lease has ended or never existed.
	ErrLeaseLost = errors.New("lease lost")
	// ErrUnresolvable: no message has the given id.
	ErrUnresolvable = errors.New("unresolvable")
)

// Errors lists all the errors that the engine returns.
var Errors = []error{
	ErrOutcomeUnknown, ErrUnavailable, ErrStorageFull, ErrTimedOut, ErrOverloaded, ErrClosing,
	ErrUnknownQueue, ErrUnknownQueueID, ErrUnknownPartition, ErrQueueExists, ErrInvalidName,
	ErrInvalidPartitions, ErrInvalidConfig, ErrPolicy, ErrInvalidRequest,
	ErrCorruptBatch, ErrInvalidRecord, ErrInvalidTimestamp, ErrTooLarge, ErrUnsupportedCompression, ErrTransactional,
	ErrOutOfOrderSequence, ErrDuplicateSequence, ErrProducerFenced, ErrUnknownProducer,
	ErrOffsetOutOfRange, ErrFencedEpoch, ErrUnknownEpoch,
	ErrInvalidGroup, ErrNotCoordinator, ErrUnknownGroup, ErrGroupNotEmpty, ErrMetadataTooLarge, ErrLeaseLost, ErrUnresolvable,
}

// ErrJobCanceled refuses the ack of a job that was canceled under its lease.
var ErrJobCanceled = fmt.Errorf("%w: the job was canceled; the lease keeps its other messages", ErrLeaseLost)

// ErrNewerSegment means that a segment is intact, but in a format this broker cannot read.
var ErrNewerSegment = errors.New("a newer broker wrote it: upgrade this broker, or retry at another")

// ErrObjectStore means that a segment is in an object store that this broker cannot read now.
var ErrObjectStore = errors.New("the object store cannot be read; retry")

// ErrSchemaDamaged means that a call needs a table or another object that was dropped or replaced.
// It comes together with ErrUnavailable, so that Kafka producers keep their records.
var ErrSchemaDamaged = errors.New("database schema damaged")

// IsUnreadable reports an error that affects one segment, so that a request can go on
// with its other partitions.
func IsUnreadable(err error) bool {
	return errors.Is(err, ErrCorruptBatch) || errors.Is(err, ErrNewerSegment) || errors.Is(err, ErrObjectStore)
}

// ErrStillTimer refines the error for a job that was not found, because it still waits as a timer.
var ErrStillTimer = errors.New("a timer will push it")

// NoLease is the reason for refusing an ack without a lease. Such an ack could settle another consumer's delivery.
const NoLease = "leaseId is missing; send the leaseId that the pop returned with the message, or skip a job with queen job cancel"

// The errors of share groups and unordered groups. Each refines one of Errors.
var (
	// ErrGroupType: the name belongs to another kind of group.
	ErrGroupType = fmt.Errorf("%w: another kind of group has this name", ErrInvalidGroup)
	// ErrRecordState: the member holds no live lock on an acknowledged offset.
	ErrRecordState = fmt.Errorf("%w: the member does not hold the record's lock", ErrLeaseLost)
)

// ErrMirrored is the ErrPolicy of a write to a topic that is being copied from Kafka.
var ErrMirrored error = policyError("the topic is mirrored")

// ErrMirrorConflict is the ErrPolicy of a topic that cannot be a mirror of the given source.
var ErrMirrorConflict error = policyError("mirror conflict")

// MirroredError wraps ErrMirrored.
func MirroredError(topic string) error {
	return fmt.Errorf("%w: %q is read-only until `queen mirror promote` ends its copy from Kafka", ErrMirrored, topic)
}

// policyError matches ErrPolicy without its text.
type policyError string

func (e policyError) Error() string { return string(e) }

func (policyError) Unwrap() error { return ErrPolicy }
