package store

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/google/uuid"

	"queenmq/store/objects"
)

// Reference locates bytes in an object. Its stored form is the fields in order, big-endian.
type Reference struct {
	Object   uuid.UUID
	Position int64
	Length   uint32
	Checksum uint32
}

// ReferenceLen is the stored size of a Reference.
const ReferenceLen = 32

// referencedBytesMax limits the memory that a damaged row can make the broker allocate.
const referencedBytesMax = 256 << 20

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Checksum returns the CRC-32C of data.
func Checksum(data []byte) uint32 { return crc32.Checksum(data, castagnoli) }

// AppendTo appends the stored form to dst.
func (r Reference) AppendTo(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint64(append(dst, r.Object[:]...), uint64(r.Position))
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(dst, r.Length), r.Checksum)
}

// ErrObjectDamaged means that referenced bytes are missing or have changed.
var ErrObjectDamaged = errors.New("missing or damaged")

// Extent is a range of an object.
type Extent struct {
	Object   uuid.UUID
	From, To int64 // To is exclusive
}

// Read returns the range in a buffer that may be passed to Recycle.
func (e Extent) Read(ctx context.Context, from objects.Store) ([]byte, error) {
	data := Borrow(int(e.To - e.From))[:e.To-e.From]
	read := from.ReadAt
	switch from := from.(type) {
	case objects.Directory:
		read = from.ReadInPlace
	case interface{ ReadsFrom() objects.Directory }: // embedding alone would bypass a wrapper's ReadAt
		read = from.ReadsFrom().ReadInPlace
	}
	err := read(ctx, e.Object.String(), data, e.From)
	for _, permanent := range []error{objects.ErrNotFound, objects.ErrTruncated} {
		if errors.Is(err, permanent) {
			return nil, fmt.Errorf("object %s is %w: %w", e.Object, ErrObjectDamaged, permanent)
		}
	}
	if err != nil {
		return nil, err
	}
	return data, nil
}

// References are the references of one row: ascending ranges of one object.
type References []Reference

// DecodeReferences decodes and validates the data of a row.
func DecodeReferences(data []byte) (References, error) {
	if len(data) == 0 || len(data)%ReferenceLen != 0 {
		return nil, fmt.Errorf("an object reference is %w: the row has %d bytes", ErrObjectDamaged, len(data))
	}
	refs := make(References, 0, len(data)/ReferenceLen)
	for end := int64(0); len(data) > 0; data = data[ReferenceLen:] {
		r := Reference{uuid.UUID(data), int64(binary.BigEndian.Uint64(data[16:])), binary.BigEndian.Uint32(data[24:]), binary.BigEndian.Uint32(data[28:])}
		refs = append(refs, r)
		next := r.Position + int64(r.Length)
		if r.Object != refs[0].Object || r.Position < end || next <= r.Position || next-refs[0].Position > referencedBytesMax {
			return nil, fmt.Errorf("a reference to object %s is %w: %d bytes at %d", r.Object, ErrObjectDamaged, r.Length, r.Position)
		}
		end = next
	}
	return refs, nil
}

// Extent returns the range that covers all references.
func (refs References) Extent() Extent {
	last := refs[len(refs)-1]
	return Extent{last.Object, refs[0].Position, last.Position + int64(last.Length)}
}

// Extract verifies the checksums and removes the gaps from the bytes of the extent, in place.
func (refs References) Extract(extent []byte) ([]byte, error) {
	n := 0
	for _, r := range refs {
		at := int(r.Position - refs[0].Position)
		piece := extent[at : at+int(r.Length)]
		if Checksum(piece) != r.Checksum {
			return nil, fmt.Errorf("object %s is %w: wrong checksum for %d bytes at %d", r.Object, ErrObjectDamaged, r.Length, r.Position)
		}
		if at != n {
			copy(extent[n:], piece)
		}
		n += len(piece)
	}
	return extent[:n], nil
}

// readReferenced returns the verified bytes that the data of a row refers to.
func readReferenced(ctx context.Context, from objects.Store, data []byte) ([]byte, error) {
	refs, err := DecodeReferences(data)
	if err != nil {
		return nil, err
	}
	data, err = refs.Extent().Read(ctx, from)
	if err != nil {
		return nil, err
	}
	return refs.Extract(data)
}

// ReferencesAfter returns the data of the limit segments after an offset. It is nil for a
// segment that is not in an object.
func (db *DB) ReferencesAfter(ctx context.Context, partition, offset int64, limit int) ([][]byte, error) {
	return query[[]byte](ctx, db, referencesAfterSQL, namedArgs{{"partition", partition}, {"offset", offset}, {"limit", limit}})
}

// InObject reports whether the segment's batches are stored in an object.
func (r *SegmentRow) InObject() bool {
	return len(r.Header) > 1 && r.Header[0] == 3 && r.Header[1] == 1
}

// ObjectLoader sets either Data and Loaded, or LoadErr, in each row.
type ObjectLoader func(ctx context.Context, rows []*SegmentRow)

// SetObjectLoader makes all reads of segments resolve their references. Call it before
// Register, which tells other brokers that this broker can read objects.
func (db *DB) SetObjectLoader(load ObjectLoader) { db.objectLoader.Store(&load) }

// loadObjects resolves references. The caller must not hold a connection.
func (db *DB) loadObjects(ctx context.Context, lists ...[]SegmentRow) {
	var rows []*SegmentRow
	for _, list := range lists {
		for i := range list {
			if list[i].InObject() {
				rows = append(rows, &list[i])
			}
		}
	}
	if load := db.objectLoader.Load(); load != nil && len(rows) > 0 {
		(*load)(ctx, rows)
	}
}
