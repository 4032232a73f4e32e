package queen

import (
	"context"

	"queenmq/queen/internal/writer"
	"queenmq/queen/queentype"
)

// The package that defines each type documents its fields and methods.
type (
	ProducerID = queentype.ProducerID
	AppendItem = queentype.AppendItem
	Appended   = queentype.Appended

	// Pending is an append in flight. It is completed exactly once. Done() returns a channel that is
	// closed at completion. Result(ctx) waits for it, and returns the Appended or an error.
	Pending = writer.Pending
)

// DecompressedBytesMax is the default of Config.DecompressedBytesMax. A topic's
// max.decompressed.message.bytes can lower that limit but not raise it.
const DecompressedBytesMax = writer.DecompressedBytesMax

// NewPending returns an incomplete Pending and the function that completes it, which must
// be called exactly once.
func NewPending() (*Pending, func(Appended, error)) { return writer.NewPending() }

// CompletedPending returns a Pending that already has its outcome.
func CompletedPending(res Appended, err error) *Pending { return writer.CompletedPending(res, err) }

// Append starts the appends in order and returns one Pending per item. It does not wait
// for the commit, but blocks while the memory budget is exhausted, until ctx ends. While the
// database is slow or away, the batches wait in order; see Config.WriteTimeout and AppendItem.Halt.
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
// If ctx ends first, every result is ErrOutcomeUnknown. The write may then continue, so the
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
