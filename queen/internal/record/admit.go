package record

import (
	"fmt"

	"queenmq/queen/queentype"
)

// Admission holds the options of a queue that decide which messages it admits.
type Admission struct {
	BytesMax  int
	Compacted bool
}

// AdmissionOf reads the rules from a queue's options.
func AdmissionOf(o *queentype.QueueOptions) Admission {
	return Admission{o.MaxMessageBytes, o.CleanupCompact}
}

// MessageFacts describes a message or a Kafka batch. A field that is zero breaks no rule, so a writer
// can ask with the facts it has, before it decodes a batch or creates a partition.
type MessageFacts struct {
	Queue   string // named in errors; empty for a Kafka batch, whose errors use Kafka's terms
	Bytes   int    // as a record batch
	Headers int
	Keyless bool
}

var errKeylessRecord = fmt.Errorf("%w: a compacted topic does not accept a record without a key", queentype.ErrInvalidRecord)

// Admit returns why a queue refuses a message, or nil. All writers ask here, except a mirror,
// which copies whatever its source has admitted. It allocates only to refuse.
func Admit(r Admission, f MessageFacts) error {
	switch {
	case f.Headers > queentype.HeadersMax:
		return queentype.ErrTooManyHeaders
	case f.Keyless && r.Compacted:
		if f.Queue == "" {
			return errKeylessRecord
		}
		return fmt.Errorf("%w: queue %q is compacted and rejects a message without a key", queentype.ErrInvalidRecord, f.Queue)
	case f.Bytes > r.BytesMax:
		if f.Queue == "" {
			return fmt.Errorf("record batch has %d bytes, the limit is %d; send smaller batches or raise max.message.bytes: %w", f.Bytes, r.BytesMax, queentype.ErrTooLarge)
		}
		return fmt.Errorf("%w: the message takes %d bytes as a record batch, queue %q allows %d (maxMessageBytes)", queentype.ErrTooLarge, f.Bytes, f.Queue, r.BytesMax)
	}
	return nil
}
