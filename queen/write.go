package queen

import (
	"context"

	"queenmq/queen/internal/model"
	"queenmq/queen/internal/writer"
)

// ProducerID identifies an idempotent producer. Ids are never reused.
//
//	type ProducerID struct {
//		ID    int64
//		Epoch int16
//	}
type ProducerID = model.ProducerID

// AppendItem is one Kafka record batch for one partition.
//
//	type AppendItem struct {
//		Partition PartitionRef
//		// Batch is exactly one record batch (magic 2), as received. Append validates its length,
//		// CRC and records. It must not be modified until the Pending is done.
//		Batch []byte
//		// TransactionalID must be set exactly if the batch is transactional.
//		TransactionalID string
//		// TxnV2 adds the partition to the transaction, and begins it if necessary (KIP-890).
//		TxnV2 bool
//	}
type AppendItem = writer.AppendItem

// Appended is the result of an AppendItem.
//
//	type Appended struct {
//		// BaseOffset is the offset of the batch's first record; for an idempotent
//		// resend, that of the original.
//		BaseOffset int64
//		// LogStart is the partition's log start offset.
//		LogStart int64
//		// CreatedAt is the stored creation time, by the database's clock; zero for a resend.
//		CreatedAt time.Time
//		// LogAppendTime is the timestamp the broker gave the records. It is zero for CreateTime
//		// topics and for a resend.
//		LogAppendTime time.Time
//	}
type Appended = writer.Appended

// Pending is an append in flight. It is completed exactly once.
//
//	type Pending struct {
//	}
//
//	// Done is closed when the append has an outcome.
//	func (*Pending) Done() <-chan struct{}
//
//	// Result waits for the outcome or until ctx ends. A failed append returns one of
//	// queen.Errors.
//	func (*Pending) Result(ctx context.Context) (Appended, error)
type Pending = writer.Pending

// DecompressedBytesMax is the default of Config.DecompressedBytesMax. A topic's
// max.decompressed.message.bytes can lower that limit but not raise it.
const DecompressedBytesMax = writer.DecompressedBytesMax

// NewPending returns an incomplete Pending and the function that completes it, which must
// be called exactly once.
func NewPending() (*Pending, func(Appended, error)) { return writer.NewPending() }

// CompletedPending returns a Pending that already has its outcome.
func CompletedPending(res Appended, err error) *Pending { return writer.CompletedPending(res, err) }

// Append starts the appends in order and returns one Pending per item. It does not wait
// for the commit, but blocks while the memory budget is exhausted, until ctx ends.
func (e *Engine) Append(ctx context.Context, items []AppendItem) []*Pending {
	return e.writer.Append(ctx, items)
}

// NewProducer allocates a unique id for an idempotent producer.
func (e *Engine) NewProducer(ctx context.Context) (ProducerID, error) {
	return e.writer.NewProducer(ctx)
}

// Push stores messages and returns one result per message, in order. Within a request the
// first message with a given queue, partition and id wins, even without a dedup window.
//
// If ctx ends first, every result is ErrOutcomeUnknown. The write then continues, so the
// caller must not modify msgs.
func (e *Engine) Push(ctx context.Context, msgs []Message) []Pushed {
	return e.writer.Push(ctx, msgs)
}

// AwaitStandby returns once PostgreSQL's synchronous standby, if there is one, has every
// commit that was visible before the call. Reads can see commits that are not replicated
// yet, so call it before responding to a write with "already done" or "not found" from a
// read alone. The Engine's own write methods do so themselves.
func (e *Engine) AwaitStandby(ctx context.Context) error {
	return e.retrier.AwaitStandby(ctx)
}
