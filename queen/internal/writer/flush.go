package writer

import (
	"bytes"
	"slices"
	"time"

	"queenmq/dedup"
	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// readIDs rereads the record ids of batches that arrived under a different dedup source.
func (f *flush) readIDs(source string, decompressedMax int, refuse func(*entry, error)) {
	for _, e := range f.seg.entries {
		if e.batch == nil || e.source == source || e.done() {
			continue
		}
		e.source, e.ids, e.dropped = source, nil, nil
		if source == queentype.DedupSourceNone {
			continue
		}
		var err error
		e.ids, err = segment.ReadRecordIDs(e.batch, e.info, source, decompressedMax)
		if err != nil {
			refuse(e, err)
		}
	}
}

// listNatives sets natives and hashes as encode would without withholding, but encodes nothing. The segment must have
// no Kafka batch.
func (f *flush) listNatives() {
	f.natives, f.hashes = f.natives[:0], f.hashes[:0]
	for _, e := range f.seg.entries {
		for _, it := range e.items {
			if it.leader == nil && !it.settled {
				f.natives, f.hashes = append(f.natives, it), append(f.hashes, it.hash)
			}
		}
	}
	if !slices.ContainsFunc(f.hashes, func(h dedup.Hash) bool { return !h.IsMinted() }) {
		f.hashes = f.hashes[:0]
	}
}

// encode lays out the entries as one segment. Kafka batches lose their known
// duplicates, and consecutive native messages become batches. Native messages with a
// suspected id are withheld: only their hash is sent.
//
// Native messages are encoded here and not on arrival, so that duplicates take no space
// and the remaining messages get consecutive offsets. Kafka batches stay in the request
// buffer until join.
func (f *flush) encode(window, batchBytesMax, decompressedMax int, suspected func(dedup.Hash) bool) error {
	f.kafka, f.natives, f.hashes, f.withheld = f.kafka[:0], f.natives[:0], f.hashes[:0], f.withheld[:0]
	l := layout{f: f, batchBytesMax: batchBytesMax, now: time.Now()}
	if u := f.seg.upload; u != nil {
		l.now = u.at // to reproduce the uploaded bytes
	}
	f.batches = f.batches[:0]
	f.call, f.data = store.Segment{}, make([]byte, 0, f.seg.nativeSizeMax())
	for _, e := range f.seg.entries {
		if e.batch == nil {
			for _, it := range e.items {
				switch {
				case it.leader != nil || it.settled:
				case suspected(it.hash) && !it.uid:
					f.withheld = append(f.withheld, it)
					f.call.Withheld = append(f.call.Withheld, it.hash)
				default:
					if l.run == nil {
						l.run = make([]*pushItem, 0, len(e.items))
					}
					l.run = append(l.run, it)
				}
			}
			continue
		}
		if e.done() {
			continue
		}
		l.flushRun()
		if err := l.batch(e, decompressedMax); err != nil {
			return err
		}
	}
	l.flushRun()
	f.header = segment.Header{IDHeader: l.idHeader, Runs: []segment.IDRun{{Base: f.base}}, Entries: l.batches, Transactional: l.transactional}
	if !slices.ContainsFunc(l.hashes, func(h [16]byte) bool { return h != [16]byte{} }) {
		return nil
	}
	f.call.Hashes, f.call.UIDs = l.hashes, l.uids
	if window > 0 {
		f.hashes = slices.Grow(f.hashes, len(l.hashes))
		for _, h := range l.hashes {
			f.hashes = append(f.hashes, h)
		}
	}
	if l.ttls != nil {
		f.call.TTLs = append(l.ttls, make([]int64, len(l.hashes)-len(l.ttls))...)
	}
	return nil
}

// encodedSize returns the total size of the batches.
func (f *flush) encodedSize() (n int) {
	for _, b := range f.batches {
		n += len(b)
	}
	return n
}

// join returns the batches in one buffer. Unlike make, bytes.Join does not zero it first.
func (f *flush) join() []byte {
	if len(f.data) != f.encodedSize() {
		f.data = bytes.Join(f.batches, nil)
	}
	return f.data
}

// compress converts the encoded segment to its stored form. Retries send the same bytes.
func (f *flush) compress() {
	f.encoder.Release()
	f.header.InObject = false
	f.encoder = segment.Encoder{Header: f.header.AppendTo(nil), Entries: f.header.Entries, Data: f.join()}
	for i := range f.call.Parts {
		part := &f.call.Parts[i]
		part.Bytes = 0
		var block segment.Block
		if e := f.kafka[i]; e != nil && e.left() == int(e.info.Span) {
			block = e.ahead.get()
		}
		for range part.Batches {
			part.Bytes += int32(f.encoder.NextFrom(block))
		}
	}
	f.call.Header, f.call.Data = f.encoder.Header, f.encoder.Stored()
}

// flush is a segment being written. Its id base changes only when it is encoded again, which takes
// a definite result from SQL. After a lost response, SQL therefore recognizes the retry.
type flush struct {
	p     *catalog.Partition
	seg   *openSegment
	began time.Time // before the first SQL call

	state flushState
	lane  lane
	// unknown is set once an attempt may have been stored. It outlasts every change of state, until
	// SQL has found that attempt.
	unknown bool

	// Inputs of prepare.
	sendAll   bool // withhold no message
	fixedBase bool // the caller chose the id base

	// Results of prepare.
	call    store.Segment
	header  segment.Header  // describes data; call.Header describes the stored form
	batches [][]byte        // as readers receive them
	data    []byte          // the native batches; after join, all batches
	encoder segment.Encoder // owns the buffers that call refers to
	base    queentype.IDBase
	kafka   []*entry     // by part: the entry, or nil for a native part
	natives []*pushItem  // by offset within the segment; nil for Kafka records
	hashes  []dedup.Hash // call.Hashes, in the dedup cache's type
	// withheld holds probable duplicates, whose payloads are not sent. If SQL confirms them
	// all, it stores the other messages in the same call.
	withheld []*pushItem
	search   search
	claims   bool // its ids need rows in dedup_index, which the fast path does not write

	cooldown time.Duration // delay before the partition's next flush
}

// flushState names the next step of a flush.
//
//	State            Step         Next state
//	needsEncoding    prepare      needsSending, needsUpload or settled
//	needsReload      prepare      the same
//	needsUpload      uploadAgain  needsSending
//	needsSending     send         needsSending, needsEncoding, needsReload or settled
//
// Writer.fail settles a flush in any state.
type flushState uint8

const (
	needsEncoding flushState = iota // the flush is new, or SQL has settled some of its messages
	needsReload                     // as needsEncoding, and SQL found the cached queue options stale
	needsUpload                     // encoded, but the batches are not in the object store; always in laneIsolated
	needsSending                    // call is complete, and every attempt sends it under the same id base
	settled                         // each entry has its result or belongs to a later segment
)

// lane decides which SQL call a flush may join. A flush only moves to a later lane.
type lane uint8

const (
	laneShared   lane = iota // any bundle
	laneSkipped              // any bundle, but the fast path skipped it, so its partition may be locked
	laneIsolated             // a call of its own; see isolated_flush.go
)

// search describes the duplicate search that a call asks of SQL.
type search struct {
	kind    searchKind
	mode    dedup.Mode
	offsets int64 // how many SQL must search
}

type searchKind uint8

const (
	searchNone searchKind = iota // the dedup cache was not consulted
	searchShort
	searchLong // more than ProbeAloneOffsets are unverified; always in laneIsolated
)
