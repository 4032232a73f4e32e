package queen

import (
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
