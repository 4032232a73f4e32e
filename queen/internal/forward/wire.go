package forward

import (
	"math"
	"time"

	"github.com/fxamacker/cbor/v2"
	"github.com/google/uuid"

	"queenmq/queen/internal/delivery"
	"queenmq/queen/queentype"
)

// Calls are encoded as CBOR, which unlike gob distinguishes nil from an empty value and from a pointer to zero. A
// broker declines a request with a field that it does not know. Any change to the fields of a reply needs a new
// cluster.ForwardProtocol, unless the field is sent only in response to a new field of the request.
var (
	encoder = must(cbor.EncOptions{Time: cbor.TimeRFC3339Nano}.EncMode())
	decoder = must(cbor.DecOptions{
		UTF8: cbor.UTF8DecodeInvalid, MaxArrayElements: math.MaxInt32, ExtraReturnErrors: cbor.ExtraDecErrorUnknownField,
	}.DecMode())
)

func must[T any](v T, err error) T {
	if err != nil {
		panic("BUG: " + err.Error())
	}
	return v
}

func encode[T request | reply](v T) []byte { return must(encoder.Marshal(&v)) }

// request has the arguments of one method of Calls, or of delivery.Leases.Complete.
type request struct {
	Push        []queentype.Message    `cbor:",omitempty"`
	Pop         *queentype.PopRequest  `cbor:",omitempty"`
	Acks        []queentype.Ack        `cbor:",omitempty"`
	Transaction *queentype.Transaction `cbor:",omitempty"`
	Release     *uuid.UUID             `cbor:",omitempty"`
	Complete    *delivery.Handover     `cbor:",omitempty"`

	Origin         *delivery.Origin `cbor:",omitempty"` // set together with Pop
	CatalogChanges int64            // the sender's Catalog.OwnChanges
}

// reply has the results of the method that a request called.
type reply struct {
	_          struct{} `cbor:",toarray"`
	Pushed     []pushed
	Popped     []popped
	Handover   handover // the steps left to take before Popped is sent
	Numbers    []int64  // the result of Complete, or for each of Popped the GroupOffset of its messages
	Acked      []acked
	Transacted *transacted
	Err        *remoteError
	WaitEnded  bool // the pop's wait was cut short without messages, and may continue at another broker

	size int // the length of the encoded reply in bytes
}

// replyWith returns the reply to a pop.
func replyWith(batches []queentype.Popped) reply {
	offsets := convert(batches, func(p *queentype.Popped) int64 {
		if len(p.Messages) == 0 {
			return 0
		}
		return p.Messages[0].GroupOffset
	})
	return reply{Popped: convert(batches, poppedOf), Numbers: offsets}
}

// batches is the inverse of replyWith.
func (r *reply) batches() []queentype.Popped {
	batches := convert(r.Popped, (*popped).value)
	for i, offset := range r.Numbers[:min(len(r.Numbers), len(batches))] {
		for m := range batches[i].Messages {
			batches[i].Messages[m].GroupOffset = offset
		}
	}
	return batches
}

// convert applies f to each element of a slice. A nil slice stays nil.
func convert[From, To any](from []From, f func(*From) To) []To {
	if from == nil {
		return nil
	}
	to := make([]To, len(from))
	for i := range from {
		to[i] = f(&from[i])
	}
	return to
}

// Most of the following types embed a result, and shadow the fields that CBOR cannot carry.

type pushed struct {
	_ struct{} `cbor:",toarray"`
	queentype.Pushed
	Err    *remoteError
	Unused bool // the array has this element in the previous release
}

func pushedOf(p *queentype.Pushed) pushed {
	return pushed{Pushed: *p, Err: errorOf(p.Err)}
}

func (p *pushed) value() queentype.Pushed {
	p.Pushed.Err = p.Err.value()
	return p.Pushed
}

type handover struct {
	_ struct{} `cbor:",toarray"`
	delivery.Handover
}

type acked struct {
	_ struct{} `cbor:",toarray"`
	// Result is false, true for a dead letter, or null for a held message. It is lower by noReceiptShift for Acked.NoReceipt.
	Result cbor.SimpleValue
	Err    *remoteError
}

// The values of acked.Result.
const (
	ackedPlain, ackedDead, ackedHeld cbor.SimpleValue = 20, 21, 22
	noReceiptShift                                    = ackedPlain
)

func ackedOf(a *queentype.Acked) acked {
	out := acked{Result: ackedPlain, Err: errorOf(a.Err)}
	switch {
	case a.Held:
		out.Result = ackedHeld
	case a.Dead:
		out.Result = ackedDead
	}
	if a.NoReceipt {
		out.Result -= noReceiptShift
	}
	return out
}

func (a *acked) value() queentype.Acked {
	result := a.Result%noReceiptShift + noReceiptShift
	return queentype.Acked{Err: a.Err.value(), Dead: result == ackedDead, Held: result == ackedHeld, NoReceipt: a.Result < ackedPlain}
}

type popped struct {
	_ struct{} `cbor:",toarray"`
	queentype.Popped
	Messages []message
}

func poppedOf(p *queentype.Popped) popped {
	return popped{Popped: *p, Messages: convert(p.Messages, messageOf)}
}

func (p *popped) value() queentype.Popped {
	p.Popped.Messages = convert(p.Messages, (*message).value)
	return p.Popped
}

type message struct {
	_ struct{} `cbor:",toarray"`
	queentype.StoredMessage
	Timestamp int64 // in ms, because a Kafka producer can set a time beyond RFC 3339's year 9999
	CreatedAt int64 // in µs
}

func messageOf(m *queentype.StoredMessage) message {
	return message{StoredMessage: *m, Timestamp: m.Timestamp.UnixMilli(), CreatedAt: m.CreatedAt.UnixMicro()}
}

func (m *message) value() queentype.StoredMessage {
	m.StoredMessage.Timestamp, m.StoredMessage.CreatedAt = time.UnixMilli(m.Timestamp), time.UnixMicro(m.CreatedAt)
	return m.StoredMessage
}

type transacted struct {
	queentype.Transacted
	Err    *remoteError
	Pushed []pushed
}

func transactedOf(t *queentype.Transacted) *transacted {
	return &transacted{*t, errorOf(t.Err), convert(t.Pushed, pushedOf)}
}

func (t *transacted) value() queentype.Transacted {
	t.Transacted.Err, t.Transacted.Pushed = t.Err.value(), convert(t.Pushed, (*pushed).value)
	return t.Transacted
}
