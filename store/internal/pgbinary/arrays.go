// Package pgbinary encodes arrays and decodes rows in PostgreSQL's binary format, for the hot
// paths of package store. Call [RegisterArrays] on each connection, and read results with [Row].
package pgbinary

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5/pgtype"
)

// This file encodes and decodes arrays in PostgreSQL's binary format, in one pass. pgx's generic
// encoder makes a plan for each element, and the SQL function append takes two dozen numeric arrays and
// often thousands of hashes.
//
// The format is: dimensions, flags, element type, length, lower bound, then each element prefixed
// with its length. An empty array has only the first three fields.

// UUIDArray is a uuid[] parameter.
type UUIDArray [][16]byte

const arrayHeaderLen = 20

// appendArrayHeader appends the header of an array of n elements of size bytes each, and reserves
// capacity for the elements.
func appendArrayHeader(buf []byte, oid uint32, n, size int) []byte {
	buf = slices.Grow(buf, arrayHeaderLen+n*(4+size))
	dimensions := min(n, 1)
	buf = binary.BigEndian.AppendUint32(buf, uint32(dimensions))
	buf = binary.BigEndian.AppendUint32(buf, 0)
	buf = binary.BigEndian.AppendUint32(buf, oid)
	if dimensions == 0 {
		return buf
	}
	buf = binary.BigEndian.AppendUint32(buf, uint32(n))
	return binary.BigEndian.AppendUint32(buf, 1)
}

func (a UUIDArray) appendBinary(buf []byte) []byte {
	buf = appendArrayHeader(buf, pgtype.UUIDOID, len(a), 16)
	for i := range a {
		buf = binary.BigEndian.AppendUint32(buf, 16)
		buf = append(buf, a[i][:]...)
	}
	return buf
}

func appendInt4s(buf []byte, a []int32) []byte {
	buf = appendArrayHeader(buf, pgtype.Int4OID, len(a), 4)
	for _, v := range a {
		buf = binary.BigEndian.AppendUint32(buf, 4)
		buf = binary.BigEndian.AppendUint32(buf, uint32(v))
	}
	return buf
}

func appendInt8s(buf []byte, a []int64) []byte {
	buf = appendArrayHeader(buf, pgtype.Int8OID, len(a), 8)
	for _, v := range a {
		buf = binary.BigEndian.AppendUint32(buf, 8)
		buf = binary.BigEndian.AppendUint64(buf, uint64(v))
	}
	return buf
}

// arrayCodec encodes values of type T with the append function. It leaves other Go types, the text
// format and all decoding to the embedded pgx codec.
type arrayCodec[T any] struct {
	pgtype.Codec
	append func(buf []byte, a T) []byte
}

// PlanEncode implements pgtype.Codec.
func (c arrayCodec[T]) PlanEncode(m *pgtype.Map, oid uint32, format int16, value any) pgtype.EncodePlan {
	if _, ok := value.(T); ok && format == pgtype.BinaryFormatCode {
		return encodeArray[T](c.append)
	}
	return c.Codec.PlanEncode(m, oid, format, value)
}

type encodeArray[T any] func(buf []byte, a T) []byte

// Encode implements pgtype.EncodePlan.
func (e encodeArray[T]) Encode(value any, buf []byte) ([]byte, error) {
	a, ok := value.(T)
	if !ok {
		return nil, fmt.Errorf("BUG: %T does not match the planned array type", value)
	}
	return e(buf, a), nil
}

// RegisterArrays makes a connection encode UUIDArray, []int32 and []int64 as uuid[], integer[] and bigint[].
func RegisterArrays(m *pgtype.Map) {
	registerArray(m, pgtype.UUIDArrayOID, func(buf []byte, a UUIDArray) []byte { return a.appendBinary(buf) })
	registerArray(m, pgtype.Int4ArrayOID, appendInt4s)
	registerArray(m, pgtype.Int8ArrayOID, appendInt8s)
}

func registerArray[T any](m *pgtype.Map, oid uint32, encode func([]byte, T) []byte) {
	t, ok := m.TypeForOID(oid)
	if !ok {
		panic(fmt.Sprintf("BUG: pgx does not know the type %d", oid))
	}
	m.RegisterType(&pgtype.Type{Name: t.Name, OID: t.OID, Codec: arrayCodec[T]{t.Codec, encode}})
}

// arrayElements returns the bytes after the header of a binary array without nulls: the elements,
// each of size bytes and prefixed with its length. It reports false if the type or length is wrong.
func arrayElements(b []byte, oid uint32, size int) ([]byte, bool) {
	if len(b) < 12 || binary.BigEndian.Uint32(b[8:]) != oid {
		return nil, false
	}
	if binary.BigEndian.Uint32(b) == 0 {
		return nil, true
	}
	if len(b) < arrayHeaderLen {
		return nil, false
	}
	n := int(binary.BigEndian.Uint32(b[12:]))
	return b[arrayHeaderLen:], len(b) == arrayHeaderLen+(4+size)*n
}
