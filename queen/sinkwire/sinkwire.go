// Package sinkwire encodes the messages of a pop for queen sink. JSON would be three times their size, and both sides would
// have to parse each value. A broker and a sink agree on the format by the name in Format.
// It is for Queen's own packages, and may change in any release.
//
// A response is one line of JSON, as for a pop without messages, and then the partitions:
//
//	partition = name id groupOffset count message...
//	message   = offset timestamp createdAt transactionId key value count (headerKey headerValue)...
//
// Numbers are signed varints. Bytes follow their length, which is -1 for null. timestamp is in Unix milliseconds, and
// createdAt in microseconds.
package sinkwire

import (
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"queenmq/queen/queentype"
)

// Format is the value of a pop's parameter format that asks for this encoding.
const Format = "sink-1"

// ErrMalformed means that bytes are not the result of Append.
var ErrMalformed = errors.New("the messages of a pop are malformed")

// Append appends the partitions of a pop.
func Append(b []byte, batches []queentype.Popped) []byte {
	size := 0
	for i := range batches {
		for j := range batches[i].Messages {
			m := &batches[i].Messages[j]
			size += 32 + len(m.TransactionID) + len(m.Key) + len(m.Value) + 48*len(m.Headers)
		}
	}
	b = slices.Grow(b, size)
	for _, batch := range batches {
		if len(batch.Messages) == 0 {
			continue
		}
		b = appendBytes(b, []byte(batch.Partition))
		b = appendInts(b, batch.PartitionID, batch.Messages[0].GroupOffset, int64(len(batch.Messages)))
		for i := range batch.Messages {
			m := &batch.Messages[i]
			b = appendInts(b, m.Offset, m.Timestamp.UnixMilli(), m.CreatedAt.UnixMicro())
			b = appendBytes(appendBytes(appendBytes(b, m.TransactionID), m.Key), m.Value)
			b = appendInts(b, int64(len(m.Headers)))
			for _, h := range m.Headers {
				b = append(appendInts(b, int64(len(h.Key))), h.Key...)
				b = appendBytes(b, h.Value)
			}
		}
	}
	return b
}

func appendInts(b []byte, numbers ...int64) []byte {
	for _, n := range numbers {
		b = binary.AppendVarint(b, n)
	}
	return b
}

func appendBytes(b, bytes []byte) []byte {
	if bytes == nil {
		return appendInts(b, -1)
	}
	return append(appendInts(b, int64(len(bytes))), bytes...)
}

// Read decodes the result of Append. It fills the zero message that next returns for each one. Their bytes are parts of b.
func Read(b []byte, next func() *queentype.StoredMessage) error {
	r := reader{rest: b}
	for len(r.rest) > 0 {
		partition, id, groupOffset := string(r.bytes()), r.int(), r.int()
		for n := r.int(); n > 0 && !r.failed; n-- {
			m := next()
			m.Partition, m.PartitionID, m.GroupOffset = partition, id, groupOffset
			m.Offset, m.Timestamp, m.CreatedAt = r.int(), time.UnixMilli(r.int()), time.UnixMicro(r.int())
			m.TransactionID, m.Key, m.Value = r.bytes(), r.bytes(), r.bytes()
			for headers := r.int(); headers > 0 && !r.failed; headers-- {
				m.Headers = append(m.Headers, queentype.Header{Key: string(r.bytes()), Value: r.bytes()})
			}
		}
	}
	if r.failed {
		return ErrMalformed
	}
	return nil
}

// reader returns zero values once it has failed.
type reader struct {
	rest   []byte
	failed bool
}

func (r *reader) int() int64 {
	n, size := binary.Varint(r.rest)
	if size <= 0 {
		r.rest, r.failed = nil, true
		return 0
	}
	r.rest = r.rest[size:]
	return n
}

func (r *reader) bytes() (b []byte) {
	switch n := r.int(); {
	case n > int64(len(r.rest)):
		r.rest, r.failed = nil, true
	case n >= 0:
		b, r.rest = r.rest[:n:n], r.rest[n:]
	}
	return b
}
