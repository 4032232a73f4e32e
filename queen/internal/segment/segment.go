package segment

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sort"
	"time"

	"queenmq/queen/internal/record"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// LoadRow calls Load for a row from the store. The caller must not use r.Data afterwards.
func LoadRow(r store.SegmentRow) (*Segment, error) {
	if r.InObject() && !r.Loaded {
		return nil, DecodeError(r.End, cmp.Or(r.LoadErr, queentype.ErrObjectStore))
	}
	seg, err := Load(r.Base, r.End, r.Epoch, r.CreatedAt, r.Header, r.Data)
	if err != nil {
		return nil, fmt.Errorf("load segment %d of partition %d: %w", r.End, r.Partition, err)
	}
	if &seg.Data[0] != &r.Data[0] {
		store.Recycle(r.Data) // the segment holds a decompressed copy
	}
	return seg, nil
}

// DecodeError classifies the failure to decode the segment that ends at an offset. A
// newer format or an object store outage is the retriable ErrUnavailable;
// anything else is ErrCorruptBatch.
func DecodeError(end int64, err error) error {
	return classify(fmt.Errorf("segment that ends at %d: %w", end, err))
}

func classify(err error) error {
	if errors.Is(err, queentype.ErrNewerSegment) || errors.Is(err, queentype.ErrObjectStore) {
		return retriable{err}
	}
	return fmt.Errorf("%w: %w", err, queentype.ErrCorruptBatch)
}

// retriable matches ErrUnavailable without its text, which would blame the database.
type retriable struct{ error }

func (e retriable) Unwrap() []error { return []error{queentype.ErrUnavailable, e.error} }

// Segment is a committed segment, ready to be served. It is immutable, and so
// is every slice it hands out.
type Segment struct {
	Base, End int64 // first and last offset
	Epoch     int32
	OnDisk    bool      // it is in a file store, so the disk cache skips it
	CreatedAt time.Time // of the newest batch
	times     []int64   // see Header.Times
	idHeader  string
	runs      []IDRun
	Batches   []Batch
	Data      []byte // all batches, concatenated
}

// Batch is one batch with its offsets patched in.
type Batch struct {
	Base  int64
	Data  []byte
	Entry BatchEntry
}

// Last returns the last offset that the batch covers.
func (b *Batch) Last() int64 { return b.Base + int64(b.Entry.Span) - 1 }

// Load decodes a row that covers the offsets base to end inclusive, and sets the base
// offset and epoch of each batch. It takes ownership of data. An inconsistent row returns
// ErrCorruptBatch.
func Load(base, end int64, epoch int32, createdAt time.Time, header, data []byte) (*Segment, error) {
	h, err := DecodeHeader(header)
	if err == nil {
		data, err = h.decompress(data)
	}
	if err != nil {
		return nil, classify(fmt.Errorf("segment %d–%d: %w", base, end, err))
	}
	return New(base, end, epoch, createdAt, h, data)
}

// New is like Load, for a decoded header and decompressed data.
func New(base, end int64, epoch int32, createdAt time.Time, h Header, data []byte) (*Segment, error) {
	s := &Segment{
		Base: base, End: end, Epoch: epoch, CreatedAt: createdAt,
		idHeader: h.IDHeader, runs: h.Runs, times: h.Times, Data: data,
		Batches: make([]Batch, len(h.Entries)),
	}
	next := base
	for i, m := range h.Entries {
		if int64(m.Length) > int64(len(data)) {
			return nil, fmt.Errorf("segment %d–%d: batch %d needs %d bytes, but only %d are left: %w", base, end, i, m.Length, len(data), queentype.ErrCorruptBatch)
		}
		b := Batch{Base: next + int64(m.Gap), Data: data[:m.Length:m.Length], Entry: m}
		data = data[m.Length:]
		info, err := record.ParseHeader(b.Data)
		if err != nil {
			return nil, fmt.Errorf("segment %d–%d: batch %d: %w: %w", base, end, i, err, queentype.ErrCorruptBatch)
		}
		if int64(info.Span) != int64(m.Span) || int64(info.Records) != int64(m.Records) {
			return nil, fmt.Errorf("segment %d–%d: batch %d has %d records over %d offsets, its entry says %d over %d: %w",
				base, end, i, info.Records, info.Span, m.Records, m.Span, queentype.ErrCorruptBatch)
		}
		record.PatchBatch(b.Data, b.Base, epoch)
		next = b.Last() + 1
		s.Batches[i] = b
	}
	if len(data) != 0 || next != end+1 {
		return nil, fmt.Errorf("segment %d–%d: %d bytes are left and its batches end at %d: %w", base, end, len(data), next-1, queentype.ErrCorruptBatch)
	}
	return s, nil
}

// Header returns the segment's decoded header.
func (s *Segment) Header() Header {
	h := Header{IDHeader: s.idHeader, Runs: s.runs, Times: s.times, Entries: make([]BatchEntry, len(s.Batches))}
	for i := range s.Batches {
		h.Entries[i] = s.Batches[i].Entry
	}
	return h
}

// The sizes of the Segment and Batch structs. A test compares them with unsafe.Sizeof.
const (
	segmentOverhead      = 160
	segmentBatchOverhead = 72
)

// Size returns the segment's memory use in bytes.
func (s *Segment) Size() int {
	return segmentOverhead + len(s.Data) + len(s.Batches)*segmentBatchOverhead + len(s.runs)*24 + len(s.times)*8
}

// find returns the index of the first batch that ends at or after offset.
func (s *Segment) find(offset int64) int {
	return sort.Search(len(s.Batches), func(i int) bool { return s.Batches[i].Last() >= offset })
}

// AppendFrom appends whole batches to dst, starting at offset, up to maxBytes. If first is
// set, the first batch may exceed maxBytes. It returns the bytes appended and whether all
// batches fit.
func (s *Segment) AppendFrom(dst [][]byte, offset int64, maxBytes int, first bool) (batches [][]byte, n int, all bool) {
	rest := s.Batches[s.find(offset):]
	for i := range rest {
		b := rest[i].Data
		if n+len(b) > maxBytes && (!first || i > 0) {
			return dst, n, false
		}
		dst = append(dst, b)
		n += len(b)
	}
	return dst, n, true
}

// StoredRecordsMax limits the decompressed size of a stored batch. The configured limit
// applied when it was written; this one only stops damaged data from exhausting memory.
const StoredRecordsMax = 1 << 30

// Messages decodes up to max messages, starting at offset from, until yield returns false.
// It does not set Partition or PartitionID. A message's slices remain valid after yield
// returns.
func (s *Segment) Messages(from int64, max int, yield func(queentype.StoredMessage) bool) error {
	for i := s.find(from); i < len(s.Batches) && max > 0; i++ {
		b := &s.Batches[i]
		if b.Entry.Flags&FlagControl != 0 {
			continue
		}
		info, err := record.ParseHeader(b.Data)
		if err != nil {
			return fmt.Errorf("batch at offset %d: %w", b.Base, err)
		}
		// Kafka clients verify the CRC themselves. Consumers of decoded messages cannot.
		if !record.ValidCRC(b.Data) {
			return fmt.Errorf("batch at offset %d does not match its CRC: %w", b.Base, queentype.ErrCorruptBatch)
		}
		it, err := record.IterateOwned(b.Data, info, StoredRecordsMax)
		if err != nil {
			return fmt.Errorf("batch at offset %d: %w", b.Base, err)
		}
		var r record.Record
		for max > 0 {
			ok, err := it.Next(&r)
			if err != nil {
				return fmt.Errorf("batch at offset %d: %w", b.Base, err)
			}
			if !ok {
				break
			}
			offset := b.Base + int64(r.OffsetDelta)
			if offset < from {
				continue
			}
			max--
			if !yield(s.message(offset, b.Entry, &r)) {
				return nil
			}
		}
	}
	return nil
}

// message converts a record as its batch's entry describes.
func (s *Segment) message(offset int64, entry BatchEntry, r *record.Record) queentype.StoredMessage {
	id, trace, own := recordID(entry, s.idHeader, r)
	m := queentype.StoredMessage{
		ID: s.ID(offset), TransactionID: id, Offset: offset,
		Key: own.Key, Value: own.Value, Headers: own.Headers(), TraceID: trace,
		Timestamp: time.UnixMilli(own.Timestamp), CreatedAt: s.createdAt(offset),
	}
	if id == nil {
		m.TransactionID, _ = m.ID.MarshalText() // it cannot fail
	}
	return m
}

// recordID returns a record's explicit id (nil if generated), its trace id, and the record
// without the broker's headers.
func recordID(entry BatchEntry, idHeader string, r *record.Record) (id []byte, trace string, own record.Record) {
	if entry.Origin == originNative {
		return record.StripNative(r)
	}
	switch entry.IDs {
	case IDsRecordKey:
		id = r.Key
	case IDsNamedHeader:
		if entry.Flags&flagLastHeader != 0 {
			id, _ = r.Header(idHeader)
		} else {
			id, _ = r.FirstHeader(idHeader)
		}
	}
	if len(id) == 0 { // an id has at least one byte
		id = nil
	}
	return id, "", *r
}

// ID returns the message id of an offset in the segment.
func (s *Segment) ID(offset int64) [16]byte {
	run := s.runs[s.runAt(offset)]
	return run.Base.ID(offset - s.Base - int64(run.First))
}

// createdAt returns when an offset of the segment was stored.
func (s *Segment) createdAt(offset int64) time.Time {
	if s.times == nil {
		return s.CreatedAt
	}
	return time.UnixMicro(s.times[s.runAt(offset)])
}

func (s *Segment) runAt(offset int64) int {
	at := uint32(offset - s.Base)
	return sort.Search(len(s.runs), func(i int) bool { return s.runs[i].First > at }) - 1
}

// FindTimestamp returns the first message at or after offset from with a timestamp of at
// least t, in Unix milliseconds.
func (s *Segment) FindTimestamp(t, from int64) (offset, timestamp int64, found bool, err error) {
	for i := range s.Batches {
		b := &s.Batches[i]
		if b.Entry.MaxTimestamp < t || b.Last() < from {
			continue
		}
		delta, timestamp, found, err := record.FindTimestamp(b.Data, StoredRecordsMax, t, from-b.Base)
		if err != nil {
			return 0, 0, false, fmt.Errorf("batch at offset %d: %w", b.Base, err)
		}
		if found {
			return b.Base + int64(delta), timestamp, true, nil
		}
	}
	return 0, 0, false, nil
}

// NewestTimestamp returns the segment's highest timestamp without decoding records.
func (s *Segment) NewestTimestamp() int64 { return s.newestBatch().Entry.MaxTimestamp }

func (s *Segment) newestBatch() *Batch {
	newest := &s.Batches[0]
	for i := range s.Batches {
		if s.Batches[i].Entry.MaxTimestamp > newest.Entry.MaxTimestamp {
			newest = &s.Batches[i]
		}
	}
	return newest
}

// MaxTimestamp returns the first message with the segment's highest timestamp.
func (s *Segment) MaxTimestamp() (offset, timestamp int64, err error) {
	newest := s.newestBatch()
	delta, timestamp, err := record.FindMaxTimestamp(newest.Data, StoredRecordsMax)
	if err != nil {
		return 0, 0, fmt.Errorf("batch at offset %d: %w", newest.Base, err)
	}
	return newest.Base + int64(delta), timestamp, nil
}

// NewMarker returns the segment that commits or aborts a producer's transaction.
func NewMarker(producer queentype.ProducerID, commit bool, now time.Time) store.MarkerSegment {
	base, ms := NewIDBase(now), now.UnixMilli()
	data := record.Marker(producer, commit, ms)
	h := Header{Transactional: true, Runs: []IDRun{{Base: base}}, Entries: []BatchEntry{markerEntry(data, ms)}}
	return store.MarkerSegment{IDHi: base.Hi, IDLo: base.Lo, Timestamp: ms, Header: h.AppendTo(nil), Data: data}
}

func markerEntry(data []byte, ms int64) BatchEntry {
	return BatchEntry{
		Length: uint32(len(data)), Span: 1, Records: 1, Origin: originKafka, IDs: IDsGenerated,
		Flags: FlagControl | FlagTransactional, MaxTimestamp: ms,
	}
}

// AppendNative appends msgs, in order, as uncompressed batches of at most batchBytesMax
// with timestamp now, and returns their entries. An oversized message gets its own batch,
// which exceeds the limit.
func AppendNative(dst []byte, msgs []*queentype.Message, now time.Time, batchBytesMax int) (data []byte, entries []BatchEntry) {
	ms := now.UnixMilli()
	for len(msgs) > 0 {
		start, n := len(dst), 0
		dst, n = record.AppendNativeBatch(dst, msgs, ms, batchBytesMax)
		entry := BatchEntry{
			Length: uint32(len(dst) - start), Span: uint32(n), Records: uint32(n),
			Origin: originNative, IDs: IDsGenerated, MaxTimestamp: ms,
		}
		if slices.ContainsFunc(msgs[:n], func(m *queentype.Message) bool { return m.ID != nil }) {
			entry.IDs = IDsNativeHeader
		}
		entries = append(entries, entry)
		msgs = msgs[n:]
	}
	return dst, entries
}
