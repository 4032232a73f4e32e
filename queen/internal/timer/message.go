package timer

import (
	"queenmq/queen/queentype"
	"queenmq/store"
)

// messageOf returns the message that a stored timer pushes.
//
// A timer without an id of the client's stores the text of its message id. With a key or headers,
// that text is left out, so that the queue's dedup source applies as it does to a push. Other
// timers keep it, because brokers of every release must choose the same partition for them.
//
// An occurrence of a repeating timer always has an id, because a dedup source would give all of them the same.
func messageOf(t *store.DueTimer) queentype.Message {
	m := queentype.Message{Queue: t.Queue, ID: t.ID, Key: t.RecordKey, Value: t.Payload, Headers: headersFromStore(t.Headers)}
	if t.Partition != nil {
		m.Partition = *t.Partition
	}
	base := queentype.IDBase{Hi: t.IDHi, Lo: t.IDLo}
	if t.Repeat != nil {
		m.ID = transactionID(t.ID, base)
		m.Headers = append(m.Headers, queentype.Header{Key: dueHeader, Value: t.DeliverAt.UTC().AppendFormat(nil, dueFormat)})
	} else if (m.Key != nil || m.Headers != nil) && string(t.ID) == base.ID(0).String() {
		m.ID = nil
	}
	return m
}

// transactionID returns the client's id, or without one, the text of the message id.
func transactionID(clients []byte, base queentype.IDBase) []byte {
	if len(clients) > 0 {
		return clients
	}
	return []byte(base.ID(0).String())
}

func headersToStore(headers []queentype.Header) (fields [][]byte) {
	for _, h := range headers {
		fields = append(fields, []byte(h.Key), h.Value)
	}
	return fields
}

func headersFromStore(fields [][]byte) (headers []queentype.Header) {
	for ; len(fields) >= 2; fields = fields[2:] {
		headers = append(headers, queentype.Header{Key: string(fields[0]), Value: fields[1]})
	}
	return headers
}
