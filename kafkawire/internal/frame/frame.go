package frame

import (
	"encoding/binary"
	"fmt"
	"io"
	"math"
)

// PrefixBytes is the length of the size, key, version and correlation id. They suffice to
// check a request against its size limit before anything is allocated.
const PrefixBytes = 12

// FirstChunkBytes is the most that ReadBody allocates on the declared size alone. A client
// must send that much before more is allocated.
const FirstChunkBytes = 64 << 10

// Error describes a malformed or unacceptable frame. The server closes the connection.
type Error struct{ reason string }

func (e *Error) Error() string { return e.reason }

// Errorf returns an *Error with a formatted reason.
func Errorf(format string, args ...any) error {
	return &Error{reason: fmt.Sprintf(format, args...)}
}

// Prefix is the unvalidated start of a request frame.
type Prefix struct {
	Size          int32 // excludes the size field itself
	Key           int16
	Version       int16
	CorrelationID int32
}

// ParsePrefix decodes the first bytes of a request frame.
func ParsePrefix(b [PrefixBytes]byte) Prefix {
	return Prefix{
		Size:          int32(binary.BigEndian.Uint32(b[0:])),
		Key:           int16(binary.BigEndian.Uint16(b[4:])),
		Version:       int16(binary.BigEndian.Uint16(b[6:])),
		CorrelationID: int32(binary.BigEndian.Uint32(b[8:])),
	}
}

// CheckSize validates the size field before the API key is known. It recognizes HTTP and TLS
// clients.
func CheckSize(b [4]byte, bytesMax int) error {
	size := int32(binary.BigEndian.Uint32(b[:]))
	switch s := string(b[:]); {
	case s == "GET " || s == "POST" || s == "HEAD" || s == "PUT " || s == "DELE" || s == "OPTI" || s == "CONN" || s == "PRI ":
		return Errorf("received an HTTP request on the Kafka port")
	case b[0] == 0x16 && b[1] == 0x03:
		return Errorf("received a TLS handshake on the plaintext Kafka port")
	case size < PrefixBytes-4+2:
		return Errorf("frame size %d is too small", size)
	case int64(size) > int64(bytesMax):
		return Errorf("frame size %d is above the limit of %d", size, bytesMax)
	}
	return nil
}

// growMin is the initial buffer size for a frame that is too large for the pool.
const growMin = 1 << 20

// ReadBody reads the n bytes after the prefix in up to two steps: FirstChunkBytes, then the
// rest. It calls step with the size of each step first, so the caller can reserve memory and
// set a deadline. The result may be passed to Recycle. A frame too large for the pool grows
// as its bytes arrive.
func ReadBody(r io.Reader, n int, step func(next int) error) ([]byte, error) {
	first := min(n, FirstChunkBytes)
	if err := step(first); err != nil {
		return nil, err
	}
	if first == n {
		b := make([]byte, n)
		_, err := io.ReadFull(r, b)
		return b, err
	}
	b := newBuffer(first)
	defer Recycle(b)
	if _, err := io.ReadFull(r, b); err != nil {
		return nil, err
	}
	if err := step(n - first); err != nil {
		return nil, err
	}
	if n <= pooledBytesMax {
		whole := newBuffer(n)
		copy(whole, b)
		if _, err := io.ReadFull(r, whole[first:]); err != nil {
			return nil, err
		}
		return whole, nil
	}
	for have := first; have < n; {
		grown := make([]byte, min(n, max(growMin, 2*have)))
		copy(grown, b)
		m, err := io.ReadFull(r, grown[have:])
		if err != nil {
			return nil, err
		}
		b, have = grown, have+m
	}
	return b, nil
}

// ParseHeader parses the part of the request header after the prefix. rest is the request
// body.
func ParseHeader(b []byte, flexible bool) (clientID *string, rest []byte, err error) {
	if len(b) < 2 {
		return nil, nil, Errorf("request header is truncated")
	}
	n := int(int16(binary.BigEndian.Uint16(b)))
	b = b[2:]
	switch {
	case n < -1 || n > len(b):
		return nil, nil, Errorf("client id of %d bytes in a frame with %d left", n, len(b))
	case n >= 0:
		id := string(b[:n])
		clientID, b = &id, b[n:]
	}
	if flexible {
		b, err = SkipTags(b)
		if err != nil {
			return nil, nil, err
		}
	}
	return clientID, b, nil
}

// SkipTags returns b without its leading tagged fields (KIP-482).
func SkipTags(b []byte) ([]byte, error) {
	count, b, err := takeUvarint(b)
	if err != nil {
		return nil, err
	}
	for ; count > 0; count-- {
		var size uint32
		_, b, err = takeUvarint(b)
		if err != nil {
			return nil, err
		}
		size, b, err = takeUvarint(b)
		if err != nil {
			return nil, err
		}
		if uint64(size) > uint64(len(b)) {
			return nil, Errorf("tagged field of %d bytes with %d left", size, len(b))
		}
		b = b[size:]
	}
	return b, nil
}

func takeUvarint(b []byte) (uint32, []byte, error) {
	v, n := binary.Uvarint(b)
	if n <= 0 || v > math.MaxUint32 {
		return 0, nil, Errorf("invalid varint")
	}
	return uint32(v), b[n:], nil
}
