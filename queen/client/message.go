package client

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"unicode/utf8"

	"queenmq/queen/api"
)

// Message is a message that a [Producer] or [Job.Push] stores, and that a [Job] carries.
type Message struct {
	Queue string // required
	// Partition is the unit of ordering and of deduplication. By default it is "Default", or in a
	// Kafka topic it is chosen by Key or ID.
	Partition string
	// ID is the transactionId. A partition stores an id once within the queue's deduplication
	// window. If it is empty, a random id is chosen before the first attempt; the queue's dedupSource
	// takes precedence over that id.
	ID string
	// Payload is any bytes, usually JSON. nil is a tombstone. White space around a JSON value does
	// not reach a Job.
	Payload []byte
	Key     []byte // the Kafka record key
	Headers []Header
	TraceID string
}

// Header is a message header. Keys can repeat, and a Value can be nil.
type Header struct {
	Key   string
	Value []byte
}

// pushItem is an element of a push. Its bytes are in base64, so that no message can make the JSON
// of a whole batch invalid.
type pushItem struct {
	Queue     string       `json:"queue"`
	Partition string       `json:"partition,omitempty"`
	ID        []byte       `json:"transactionIdBase64"`
	Data      []byte       `json:"dataBase64,omitzero"`
	Tombstone bool         `json:"tombstone,omitempty"`
	Key       []byte       `json:"keyBase64,omitzero"`
	Headers   []pushHeader `json:"headers,omitempty"`
	TraceID   string       `json:"traceId,omitempty"`
}

type pushHeader struct {
	Key   []byte `json:"keyBase64"`
	Value []byte `json:"valueBase64,omitzero"`
}

// fallbackID returns a random UUID whose digits tell the broker that the queue's dedupSource takes precedence over it.
func fallbackID(queue string) string {
	var random [12]byte
	_, _ = rand.Read(random[:])       // it never fails
	random[4] = random[4]&0x3f | 0x80 // the variant
	sum := sha256.Sum256([]byte(queue))
	mark, digits := hex.EncodeToString(sum[:4]), hex.EncodeToString(random[:])
	return digits[:8] + "-" + mark[:4] + "-8" + mark[4:7] + "-" + digits[8:12] + "-" + digits[12:]
}

// encode returns the message as a push item, and the id that the item has.
func (m Message) encode() (item []byte, id string, err error) {
	if m.Queue == "" {
		return nil, m.ID, errors.New("client: Message.Queue is empty; name the queue to push to")
	}
	// encoding/json would replace the invalid bytes, and the message would go to another name.
	for _, text := range [...]string{m.Queue, m.Partition, m.TraceID} {
		if !utf8.ValidString(text) {
			return nil, m.ID, fmt.Errorf("client: Message.Queue, Partition and TraceID must be UTF-8, and %q is not", text)
		}
	}
	if m.ID == "" {
		m.ID = fallbackID(m.Queue)
	}
	it := pushItem{
		Queue: m.Queue, Partition: m.Partition, ID: []byte(m.ID), Data: m.Payload, Tombstone: m.Payload == nil,
		Key: m.Key, TraceID: m.TraceID,
	}
	for _, h := range m.Headers {
		it.Headers = append(it.Headers, pushHeader{Key: []byte(h.Key), Value: h.Value})
	}
	item, err = json.Marshal(it)
	return item, m.ID, err
}

// messageOf converts a message in a response.
func messageOf(m *api.Message) Message {
	out := Message{
		Queue: m.Queue, Partition: m.Partition, ID: string(api.TextOrBytes(m.TransactionID, m.TransactionIDBase64)),
		Payload: m.Data, Key: api.TextOrBytes(m.Key, m.KeyBase64), TraceID: string(api.TextOrBytes(m.TraceID, nil)),
	}
	if m.Data == nil {
		out.Payload = m.DataBase64
	}
	for _, h := range m.Headers {
		out.Headers = append(out.Headers, Header{Key: h.Key + string(h.KeyBase64), Value: api.TextOrBytes(h.Value, h.ValueBase64)})
	}
	return out
}
