package record

import (
	"encoding/binary"

	"queenmq/queen/queentype"
)

// A native batch (one built from pushed messages) stores the id and trace id in these
// headers. They come first, in this order, and only when needed. In a Kafka client's batch
// the same names are ordinary data.
//
// If a message's own first header has one of these names, a null guard header precedes it,
// so that reading strips only the headers that writing added.
const (
	HeaderTransactionID = "queen-transaction-id"
	HeaderTraceID       = "queen-trace-id"
)

// nativeHeader is a header that the broker puts before a message's own headers.
type nativeHeader struct {
	present bool
	value   []byte // nil: a guard
}

// nativeHeaders returns the broker headers that m needs.
func nativeHeaders(m *queentype.Message) (id, trace nativeHeader) {
	first := ""
	if len(m.Headers) > 0 {
		first = m.Headers[0].Key
	}
	id = nativeHeader{present: m.ID != nil, value: m.ID}
	if m.TraceID != "" {
		trace = nativeHeader{present: true, value: []byte(m.TraceID)}
	} else if first == HeaderTraceID {
		trace.present = true
	}
	if !id.present && !trace.present && first == HeaderTransactionID {
		id.present = true
	}
	return id, trace
}

// StripNative returns the values of the broker's headers, and the record without them.
func StripNative(r *Record) (id []byte, trace string, own Record) {
	own = *r
	if value, ok := own.takeHeader(HeaderTransactionID); ok {
		id = value
	}
	if value, ok := own.takeHeader(HeaderTraceID); ok {
		trace = string(value)
	}
	return id, trace, own
}

// takeHeader removes the first header if it has that name.
func (r *Record) takeHeader(name string) (value []byte, ok bool) {
	if r.HeaderCount == 0 {
		return nil, false
	}
	key, value, rest := readHeader(r.RawHeaders)
	if string(key) != name {
		return nil, false
	}
	r.RawHeaders, r.HeaderCount = rest, r.HeaderCount-1
	return value, true
}

// NativeSize returns the size of a batch that holds only m. Callers must check it against
// the queue's limit; AppendNativeBatch does not.
func NativeSize(m *queentype.Message) int {
	body := nativeBodySize(m, 0)
	return BatchHeaderLen + varintSize(int64(body)) + body
}

// AppendNativeBatch appends one uncompressed batch with timestamp ms, and returns how
// many of msgs it holds: as many as fit in bytesMax, and at least one. msgs must not be empty.
func AppendNativeBatch(dst []byte, msgs []*queentype.Message, ms int64, bytesMax int) (data []byte, n int) {
	start := len(dst)
	dst = append(dst, make([]byte, BatchHeaderLen)...)
	for _, m := range msgs {
		body := nativeBodySize(m, n)
		if n > 0 && len(dst)-start+varintSize(int64(body))+body > bytesMax {
			break
		}
		dst = appendNativeRecord(dst, m, n, body)
		n++
	}
	sealBatch(dst[start:], n, ms)
	return dst, n
}

func nativeBodySize(m *queentype.Message, delta int) int {
	id, trace := nativeHeaders(m)
	n := 1 + 1 + varintSize(int64(delta)) + bytesSize(m.Key) + bytesSize(m.Value)
	count := len(m.Headers)
	if id.present {
		n += bytesSize([]byte(HeaderTransactionID)) + bytesSize(id.value)
		count++
	}
	if trace.present {
		n += bytesSize([]byte(HeaderTraceID)) + bytesSize(trace.value)
		count++
	}
	for i := range m.Headers {
		key := len(m.Headers[i].Key)
		n += varintSize(int64(key)) + key + bytesSize(m.Headers[i].Value)
	}
	return n + varintSize(int64(count))
}

func bytesSize(b []byte) int {
	if b == nil {
		return 1
	}
	return varintSize(int64(len(b))) + len(b)
}

func appendNativeRecord(dst []byte, m *queentype.Message, delta, body int) []byte {
	dst = appendVarint(dst, int64(body))
	dst = append(dst, 0, 0) // attributes; timestamp delta
	dst = appendVarint(dst, int64(delta))
	dst = appendBytes(dst, m.Key)
	dst = appendBytes(dst, m.Value)
	id, trace := nativeHeaders(m)
	count := len(m.Headers)
	if id.present {
		count++
	}
	if trace.present {
		count++
	}
	dst = appendVarint(dst, int64(count))
	if id.present {
		dst = appendHeader(dst, HeaderTransactionID, id.value)
	}
	if trace.present {
		dst = appendHeader(dst, HeaderTraceID, trace.value)
	}
	for i := range m.Headers {
		dst = appendHeader(dst, m.Headers[i].Key, m.Headers[i].Value)
	}
	return dst
}

func appendHeader(dst []byte, key string, value []byte) []byte {
	dst = appendVarint(dst, int64(len(key)))
	dst = append(dst, key...)
	return appendBytes(dst, value)
}

func appendBytes(dst, b []byte) []byte {
	if b == nil {
		return append(dst, 1) // −1 in zigzag form
	}
	dst = appendVarint(dst, int64(len(b)))
	return append(dst, b...)
}

// sealBatch writes the header of b, whose n uncompressed records all have the
// timestamp ms. Base offset and epoch stay 0 until PatchBatch.
func sealBatch(b []byte, n int, ms int64) {
	binary.BigEndian.PutUint32(b[batchAtLength:], uint32(len(b)-batchAtEpoch))
	b[BatchAtMagic] = batchMagic
	binary.BigEndian.PutUint32(b[batchAtLastDelta:], uint32(n-1))
	binary.BigEndian.PutUint64(b[BatchAtBaseTimestamp:], uint64(ms))
	binary.BigEndian.PutUint64(b[BatchAtMaxTimestamp:], uint64(ms))
	for i := BatchAtProducerID; i < batchAtCount; i++ {
		b[i] = 0xff // producer id, epoch and base sequence: −1, none
	}
	binary.BigEndian.PutUint32(b[batchAtCount:], uint32(n))
	setCRC(b)
}
