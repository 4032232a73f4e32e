package segment

import (
	"encoding/binary"
	"fmt"
	"strconv"

	"queenmq/queen/internal/record"
	"queenmq/queen/queentype"
)

// A segment is one row: a header and the record batches it describes, one after
// the other. The header, big-endian:
//
//	u8 version | u8 runs | u16 length of id header name | name
//	runs × (u32 first relative offset | u64 id base hi | u64 id base lo)
//	batches × (u32 length | u32 gap | u32 span | u32 records | u8 origin | u8 ids | u16 flags |
//	           i64 max timestamp | u32 tombstones due)
//
// The entries come last and are independent, so SQL can drop a rejected batch by cutting
// 32 bytes from the header and length bytes from the data, without parsing either.
//
// Version 2 has the same layout. It marks a segment with batches of Kafka transactions, so
// that a broker that would show their aborted records cannot read it.
//
// Version 3 is for merged segments and segments in objects. Its prefix and runs are longer:
//
//	u8 version | u8 in object | u16 length of id header name | u16 runs | u8 flags | name
//	runs × (u32 first relative offset | u128 id base | if merged: i64 creation time in µs)
//
// If "in object" is 1, the row's data is a list of store.Reference, and the referenced bytes
// are the data. SQL and package store rely on the first two bytes.
const (
	SegmentVersion       = 1
	transactionalVersion = 2
	extendedVersion      = 3
	extendedPrefixLen    = 7
	segmentPrefixLen     = 4
	idRunLen             = 20
	BatchEntryLen        = 32
	entryAtFlags         = 18
)

// The flags of a version 3 header.
const (
	headerTransactional = 1 << iota
	headerMerged
	headerBlock
)

// batchOrigin identifies the API that wrote a batch.
type batchOrigin uint8

// The origins of a batch. Stored: never renumber.
const (
	originKafka  batchOrigin = 1
	originNative batchOrigin = 2
)

// IDSource is the source of the ids of a batch's messages.
type IDSource uint8

// The id sources. They are stored: never renumber them. A message with no id in its source
// gets a generated id.
const (
	IDsGenerated    IDSource = 1 // computed from the run, for every message
	IDsNativeHeader IDSource = 2 // the header queen-transaction-id, added by AppendNative
	IDsRecordKey    IDSource = 3 // the record's key
	IDsNamedHeader  IDSource = 4 // the record header named in the segment's header
)

// The flags of a batch.
const (
	FlagControl       uint16 = 1
	FlagTransactional uint16 = 2
	// flagCompressed marks a batch stored as an S2 block. Length is the decompressed size.
	// Load clears the flag.
	flagCompressed uint16 = 4
	// flagLastHeader marks a batch of IDsNamedHeader whose ids are in the last header of that name. Releases up to 0.8.0
	// took the first, and have stored its hash. They ignore the flag.
	flagLastHeader uint16 = 8
)

// BatchEntry describes one batch of a segment. Decoding depends on the entry, never on the
// queue's current options.
type BatchEntry struct {
	Length       uint32 // bytes of the batch, as served
	Gap          uint32 // offsets skipped before it
	Span         uint32 // offsets it covers
	Records      uint32 // fewer than Span after deduplication or compaction
	Origin       batchOrigin
	IDs          IDSource
	Flags        uint16
	MaxTimestamp int64
	// TombstonesDue is the Unix time in seconds from which compaction may remove the batch's
	// tombstones. It is 0 if there are none, or if the records they delete may still exist.
	TombstonesDue uint32
}

// KafkaEntry returns the entry of a batch that passed record.CheckBatch.
func KafkaEntry(info record.BatchInfo, length int, ids IDSource) BatchEntry {
	m := kafkaEntryOf(ids)
	m.Length, m.Span, m.Records, m.MaxTimestamp = uint32(length), uint32(info.Span), uint32(info.Records), info.MaxTimestamp
	return m
}

// kafkaEntryOf returns the fields of a new Kafka batch's entry that say where its ids are.
func kafkaEntryOf(ids IDSource) BatchEntry {
	m := BatchEntry{Origin: originKafka, IDs: ids}
	if ids == IDsNamedHeader {
		m.Flags = flagLastHeader
	}
	return m
}

// AppendTo appends the entry's stored form to dst.
func (m BatchEntry) AppendTo(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint32(dst, m.Length)
	dst = binary.BigEndian.AppendUint32(dst, m.Gap)
	dst = binary.BigEndian.AppendUint32(dst, m.Span)
	dst = binary.BigEndian.AppendUint32(dst, m.Records)
	dst = append(dst, byte(m.Origin), byte(m.IDs))
	dst = binary.BigEndian.AppendUint16(dst, m.Flags)
	dst = binary.BigEndian.AppendUint64(dst, uint64(m.MaxTimestamp))
	return binary.BigEndian.AppendUint32(dst, m.TombstonesDue)
}

// decodeBatchEntry decodes the entry at the start of src.
func decodeBatchEntry(src []byte) (m BatchEntry, rest []byte, err error) {
	if len(src) < BatchEntryLen {
		return m, nil, fmt.Errorf("batch entry is truncated to %d bytes", len(src))
	}
	m = BatchEntry{
		Length:       binary.BigEndian.Uint32(src),
		Gap:          binary.BigEndian.Uint32(src[4:]),
		Span:         binary.BigEndian.Uint32(src[8:]),
		Records:      binary.BigEndian.Uint32(src[12:]),
		Origin:       batchOrigin(src[16]),
		IDs:          IDSource(src[17]),
		Flags:        binary.BigEndian.Uint16(src[entryAtFlags:]),
		MaxTimestamp: int64(binary.BigEndian.Uint64(src[20:])),

		TombstonesDue: binary.BigEndian.Uint32(src[28:]),
	}
	switch {
	case m.Origin != originKafka && m.Origin != originNative:
		return m, nil, fmt.Errorf("batch of unknown origin %d", m.Origin)
	case m.IDs < IDsGenerated || m.IDs > IDsNamedHeader:
		return m, nil, fmt.Errorf("batch with unknown id source %d", m.IDs)
	}
	return m, src[BatchEntryLen:], nil
}

// IDRun assigns ids to the messages from offset First up to the next run.
type IDRun struct {
	First uint32 // relative to the segment's base
	Base  queentype.IDBase
}

// Header is the decoded header of a segment.
type Header struct {
	IDHeader string // header name for IDsNamedHeader
	Runs     []IDRun
	Entries  []BatchEntry
	// Transactional selects version 2. Set it when storing transactional or control batches.
	Transactional bool
	InObject      bool    // the row holds references
	Times         []int64 // of a merged segment: the creation time of each run, in Unix µs
	block         bool    // the data is compressed as a whole
}

// AppendTo appends the header as it is stored.
func (h Header) AppendTo(dst []byte) []byte {
	if len(h.Runs) == 0 || len(h.Runs) > 255 && h.Times == nil || len(h.Runs) > 1<<16-1 || len(h.IDHeader) > 1<<16-1 {
		panic("BUG: segment header with " + strconv.Itoa(len(h.Runs)) + " runs and a name of " + strconv.Itoa(len(h.IDHeader)) + " bytes")
	}
	dst = append(h.appendPrefix(dst), h.IDHeader...)
	for i, r := range h.Runs {
		dst = binary.BigEndian.AppendUint32(dst, r.First)
		dst = binary.BigEndian.AppendUint64(dst, uint64(r.Base.Hi))
		dst = binary.BigEndian.AppendUint64(dst, uint64(r.Base.Lo))
		if h.Times != nil {
			dst = binary.BigEndian.AppendUint64(dst, uint64(h.Times[i]))
		}
	}
	for _, m := range h.Entries {
		dst = m.AppendTo(dst)
	}
	return dst
}

// appendPrefix uses the oldest version that can describe the segment.
func (h Header) appendPrefix(dst []byte) []byte {
	when := func(set bool, value byte) byte {
		if set {
			return value
		}
		return 0
	}
	name := uint16(len(h.IDHeader))
	if !h.InObject && h.Times == nil {
		version := max(SegmentVersion, when(h.Transactional, transactionalVersion))
		return binary.BigEndian.AppendUint16(append(dst, version, byte(len(h.Runs))), name)
	}
	dst = binary.BigEndian.AppendUint16(append(dst, extendedVersion, when(h.InObject, 1)), name)
	dst = binary.BigEndian.AppendUint16(dst, uint16(len(h.Runs)))
	return append(dst, when(h.Transactional, headerTransactional)|when(h.Times != nil, headerMerged)|when(h.block, headerBlock))
}

// decodeExtendedPrefix decodes the flags and the number of runs of a version 3 header.
func (h *Header) decodeExtendedPrefix(src []byte) (runs int, err error) {
	if len(src) < extendedPrefixLen {
		return 0, fmt.Errorf("header is truncated to %d bytes", len(src))
	}
	runs, flags := int(binary.BigEndian.Uint16(src[4:])), src[6]
	h.InObject, h.Transactional, h.block = src[1] == 1, flags&headerTransactional != 0, flags&headerBlock != 0
	if flags&headerMerged != 0 {
		h.Times = make([]int64, runs)
	}
	if src[1] > 1 || flags >= 2*headerBlock || h.Times == nil && (!h.InObject || h.block || runs > 255) {
		return 0, fmt.Errorf("invalid header prefix %x", src[:extendedPrefixLen])
	}
	return runs, nil
}

// DecodeHeader reads a whole header.
func DecodeHeader(src []byte) (h Header, err error) {
	if len(src) > 0 && src[0] > extendedVersion {
		return h, fmt.Errorf("format version %d, and this broker reads up to %d: %w", src[0], extendedVersion, queentype.ErrNewerSegment)
	}
	if len(src) < segmentPrefixLen {
		return h, fmt.Errorf("header is truncated to %d bytes", len(src))
	}
	if src[0] < SegmentVersion {
		return h, fmt.Errorf("header has invalid version %d, expected %d", src[0], SegmentVersion)
	}
	h.Transactional = src[0] == transactionalVersion
	runs, name := int(src[1]), int(binary.BigEndian.Uint16(src[2:]))
	prefixLen, runLen := segmentPrefixLen, idRunLen
	if src[0] == extendedVersion {
		runs, err = h.decodeExtendedPrefix(src)
		if err != nil {
			return h, err
		}
		prefixLen = extendedPrefixLen
	}
	if h.Times != nil {
		runLen += 8
	}
	src = src[prefixLen:]
	entries := len(src) - name - runs*runLen
	if runs == 0 || entries <= 0 || entries%BatchEntryLen != 0 {
		return h, fmt.Errorf("invalid header: %d runs, a name of %d bytes and %d bytes of entries", runs, name, entries)
	}
	h.IDHeader, src = string(src[:name]), src[name:]
	h.Runs = make([]IDRun, runs)
	for i := range h.Runs {
		r := IDRun{First: binary.BigEndian.Uint32(src), Base: queentype.IDBase{
			Hi: int64(binary.BigEndian.Uint64(src[4:])),
			Lo: int64(binary.BigEndian.Uint64(src[12:])),
		}}
		if i == 0 && r.First != 0 || i > 0 && r.First <= h.Runs[i-1].First || !validIDBase(r.Base) {
			return h, fmt.Errorf("invalid run %d: first offset %d, id base %016x %016x", i, r.First, uint64(r.Base.Hi), uint64(r.Base.Lo))
		}
		if h.Times != nil {
			h.Times[i] = int64(binary.BigEndian.Uint64(src[idRunLen:]))
		}
		h.Runs[i], src = r, src[runLen:]
	}
	h.Entries = make([]BatchEntry, entries/BatchEntryLen)
	for i := range h.Entries {
		h.Entries[i], src, err = decodeBatchEntry(src)
		if err != nil {
			return h, fmt.Errorf("batch %d: %w", i, err)
		}
	}
	return h, nil
}
