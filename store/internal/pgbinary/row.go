package pgbinary

import (
	"bytes"
	"encoding/binary"
	"errors"
	"time"

	"github.com/jackc/pgx/v5/pgtype"
)

// Row decodes the columns of a binary row from first to last. A column with an unexpected
// format sets Err. It is used on hot paths, where pgx's scan plan for each column costs too much.
type Row struct {
	Values [][]byte // the columns not read yet
	Err    error
}

var errNotBinary = errors.New("column is not in the expected binary number or array format")

// epochMicros is PostgreSQL's 2000-01-01 in microseconds since 1970.
const epochMicros = 946_684_800_000_000

func (r *Row) next() (b []byte) {
	if len(r.Values) == 0 {
		r.Err = errNotBinary
		return nil
	}
	b, r.Values = r.Values[0], r.Values[1:]
	return b
}

// number reads a boolean, smallint, integer or bigint.
func number(b []byte) (n int64, ok bool) {
	switch len(b) {
	case 1:
		return int64(b[0]), true
	case 2:
		return int64(int16(binary.BigEndian.Uint16(b))), true
	case 4:
		return int64(int32(binary.BigEndian.Uint32(b))), true
	case 8:
		return int64(binary.BigEndian.Uint64(b)), true
	}
	return 0, false
}

// Integer reads the next column as an integer. It returns null for NULL.
func (r *Row) Integer(null int64) int64 {
	b := r.next()
	if b == nil {
		return null
	}
	n, ok := number(b)
	if !ok {
		r.Err = errNotBinary
	}
	return n
}

// Time reads a timestamptz. It returns the zero time for NULL.
func (r *Row) Time() time.Time {
	b := r.next()
	if b == nil {
		return time.Time{}
	}
	n, ok := number(b)
	if !ok || len(b) != 8 {
		r.Err = errNotBinary
	}
	return time.UnixMicro(n + epochMicros)
}

// Integers reads an array without nulls whose elements have size bytes. It returns nil for NULL.
func (r *Row) Integers(oid uint32, size int) []int64 {
	b := r.next()
	if b == nil {
		return nil
	}
	elements, ok := arrayElements(b, oid, size)
	if !ok {
		r.Err = errNotBinary
		return nil
	}
	out := make([]int64, 0, len(elements)/(4+size))
	for ; len(elements) > 0; elements = elements[4+size:] {
		n, _ := number(elements[4 : 4+size])
		out = append(out, n)
	}
	return out
}

// Texts reads a text[] without nulls. It returns nil for NULL and for an empty array.
func (r *Row) Texts() (out []string) {
	b := r.next()
	if len(b) < arrayHeaderLen {
		return nil
	}
	for b = b[arrayHeaderLen:]; len(b) > 0; {
		if len(b) < 4 || int(binary.BigEndian.Uint32(b)) > len(b)-4 {
			r.Err = errNotBinary
			return nil
		}
		end := 4 + int(binary.BigEndian.Uint32(b))
		out, b = append(out, string(b[4:end])), b[end:]
	}
	return out
}

// Bytes returns a copy of a bytea. It returns nil for NULL.
func (r *Row) Bytes() []byte { return bytes.Clone(r.next()) }

// Times reads a timestamptz[] without nulls.
func (r *Row) Times() []time.Time {
	micros := r.Integers(pgtype.TimestamptzOID, 8)
	out := make([]time.Time, len(micros))
	for i, n := range micros {
		out[i] = time.UnixMicro(n + epochMicros)
	}
	return out
}

// UUIDs appends the elements of a uuid[] to dst.
func (r *Row) UUIDs(dst [][16]byte) [][16]byte {
	elements, ok := arrayElements(r.next(), pgtype.UUIDOID, 16)
	if !ok {
		r.Err = errNotBinary
	}
	for ; len(elements) > 0; elements = elements[20:] {
		dst = append(dst, [16]byte(elements[4:20]))
	}
	return dst
}

// Int8s appends the elements of a bigint[] to dst.
func (r *Row) Int8s(dst []int64) []int64 {
	elements, ok := arrayElements(r.next(), pgtype.Int8OID, 8)
	if !ok {
		r.Err = errNotBinary
	}
	for ; len(elements) > 0; elements = elements[12:] {
		dst = append(dst, int64(binary.BigEndian.Uint64(elements[4:])))
	}
	return dst
}
