package queentype

import (
	"context"
	"sync/atomic"
	"time"
)

// ProducerID identifies an idempotent producer. Ids are never reused.
type ProducerID struct {
	ID    int64
	Epoch int16
}

// AppendItem is one Kafka record batch for one partition.
type AppendItem struct {
	Partition PartitionRef
	// Batch is exactly one record batch (magic 2), as received. Append validates its length,
	// CRC and records. It must not be modified until the Pending is done.
	Batch []byte
	// TransactionalID must be set exactly if the batch is transactional.
	TransactionalID string
	// TxnV2 adds the partition to the transaction, and begins it if necessary (KIP-890).
	TxnV2 bool
	// StartsAtZero refuses a producer's first batch in a partition unless its sequence is 0. The partition then has
	// all earlier batches, so an old one gets ErrDuplicateSequence instead of ErrOutOfOrderSequence. Set it for all
	// batches of a producer or for none. The producer must start again at 0 if its state has expired.
	StartsAtZero bool
	// ClientID and ClientSoftware are optional. They name the producer if writers disagree on the partition of a key.
	ClientID, ClientSoftware string
	// DeadlockAtCommit reports ErrIDDeadlock at the transaction's commit instead of here. The loser's batches
	// succeed without their held records, and it can only abort.
	DeadlockAtCommit bool
	// Halt keeps the order of a client that has several batches without a producer id in flight, and retries those that
	// fail. Give its batches for a partition the same flag. The engine sets it when one of them fails with a retriable error, and the caller
	// may set it too. From then on, those that were not sent to the database yet fail with ErrUnavailable. So does a batch
	// that could not be sent shortly before the deadline of its context.
	Halt *atomic.Bool
}

// Appended is the result of an AppendItem.
type Appended struct {
	// BaseOffset is the offset of the batch's first record; for an idempotent
	// resend, that of the original.
	BaseOffset int64
	// LogStart is the partition's log start offset.
	LogStart int64
	// CreatedAt is the stored creation time, by the database's clock; zero for a resend.
	CreatedAt time.Time
	// LogAppendTime is the timestamp the broker gave the records. It is zero for CreateTime
	// topics and for a resend.
	LogAppendTime time.Time
}

// RecordError describes one invalid record of a batch.
type RecordError struct {
	Index   int // within the batch
	Message string
}

// RecordErrors lists the records that caused a batch to be rejected (KIP-467). It wraps
// ErrInvalidTimestamp if any timestamp is out of range, and ErrInvalidRecord otherwise.
type RecordErrors struct {
	Kind    error // ErrInvalidTimestamp or ErrInvalidRecord
	Text    string
	Records []RecordError // the first 1,000
}

// Error implements error.
func (e *RecordErrors) Error() string { return e.Kind.Error() + ": " + e.Text }

// Unwrap returns ErrInvalidTimestamp or ErrInvalidRecord.
func (e *RecordErrors) Unwrap() error { return e.Kind }

// DecompressedBytesMax is the default of Config.DecompressedBytesMax. A topic's
// max.decompressed.message.bytes can lower that limit but not raise it.
const DecompressedBytesMax = 64 << 20

// Pending is an append in flight. It is completed exactly once.
type Pending struct {
	// Explain, if set, turns the error of a failed append into the one to report. It may wait.
	Explain func(ctx context.Context, err error) error

	done chan struct{}
	res  Appended
	err  error
}

// NewPending returns an incomplete Pending.
func NewPending() *Pending { return &Pending{done: make(chan struct{})} }

// CompletedPending returns a Pending that already has its outcome.
func CompletedPending(res Appended, err error) *Pending {
	p := NewPending()
	p.Complete(res, err)
	return p
}

// Complete sets the outcome.
func (p *Pending) Complete(res Appended, err error) {
	p.res, p.err = res, err
	close(p.done)
}

// Done is closed when the append has an outcome.
func (p *Pending) Done() <-chan struct{} { return p.done }

// Result waits for the outcome or until ctx ends. A failed append returns one of [Errors].
func (p *Pending) Result(ctx context.Context) (Appended, error) {
	select {
	case <-p.done:
		if p.err != nil && p.Explain != nil {
			return p.res, p.Explain(ctx, p.err)
		}
		return p.res, p.err
	case <-ctx.Done():
		select {
		case <-p.done:
			return p.res, p.err
		default:
			return Appended{}, context.Cause(ctx)
		}
	}
}
