package writer

import (
	"slices"
	"time"

	"queenmq/queen/internal/record"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// layout accumulates the parts of a segment during encode.
type layout struct {
	f             *flush
	batchBytesMax int
	now           time.Time // the timestamp of native messages
	idHeader      string
	transactional bool
	batches       []segment.BatchEntry
	hashes        [][16]byte
	ttls          []int64 // parallel to hashes; padded lazily
	uids          []store.UID
	run           []*pushItem // consecutive native messages not yet encoded
}

// flushRun makes one part of the native messages collected.
//
// SQL accepts or rejects each part by its producer sequence. Native messages have no
// sequence, so they can share a part.
func (l *layout) flushRun() {
	if len(l.run) == 0 {
		return
	}
	f := l.f
	msgs := make([]*queentype.Message, len(l.run))
	l.hashes = slices.Grow(l.hashes, len(l.run))
	for i, it := range l.run {
		msgs[i] = it.msg
		if it.uid {
			l.uids = append(l.uids, store.UID{Index: int32(len(l.hashes)), Hi: it.hi, Lo: it.lo})
		}
		if it.ttl > 0 {
			l.ttls = append(append(l.ttls, make([]int64, len(l.hashes)-len(l.ttls))...), it.ttl)
		}
		l.hashes = append(l.hashes, it.hash)
	}
	before := len(f.data)
	var batches []segment.BatchEntry
	f.data, batches = segment.AppendNative(f.data, msgs, l.now, l.batchBytesMax)
	f.batches = appendBatches(f.batches, f.data[before:], batches)
	part := store.Part{
		Size: int32(len(f.data) - before), Batches: int32(len(batches)),
		Span: int32(len(l.run)), Records: int32(len(l.run)), Producer: -1,
	}
	for _, m := range batches {
		part.MaxTimestamp = max(part.MaxTimestamp, m.MaxTimestamp)
	}
	l.batches = append(l.batches, batches...)
	f.call.Parts = append(f.call.Parts, part)
	f.kafka = append(f.kafka, nil)
	f.natives = append(f.natives, l.run...)
	l.run = l.run[:0:0]
}

// batch adds a Kafka batch: as sent, without its duplicates, or, where none of
// its records is left, as a part that only advances its producer's sequence.
func (l *layout) batch(e *entry, decompressedMax int) error {
	f := l.f
	part := store.Part{
		Sequences: e.info.Span, Producer: e.info.ProducerID,
		ProducerEpoch: int32(e.info.ProducerEpoch), BaseSequence: e.info.BaseSequence,
	}
	if e.txn != nil {
		part.TransactionalID = e.txn.id
	}
	left := e.left()
	if left == 0 {
		part.Answered, part.Answer = true, e.first
		f.call.Parts = append(f.call.Parts, part)
		f.kafka = append(f.kafka, e)
		return nil
	}
	data, info := e.batch, e.info
	if left < int(e.info.Span) {
		var err error
		data, info, err = record.DropRecords(e.batch, e.omits, decompressedMax)
		if err != nil {
			return err
		}
		// Duplicates at the end take no offsets. A consumer that commits after the last record that it
		// received would never pass them.
		record.SetSpan(data, &info, e.storedSpan())
	}
	part.Size, part.Batches, part.Span = int32(len(data)), 1, info.Span
	part.Records, part.MaxTimestamp = int32(info.Records), info.MaxTimestamp
	f.batches = append(f.batches, data)
	source := segment.IDsGenerated
	if e.ids != nil {
		source = e.ids.Source
		if source == segment.IDsNamedHeader {
			l.idHeader = e.ids.Header
		}
	}
	batch := segment.KafkaEntry(info, len(data), source)
	if e.txn != nil {
		batch.Flags, l.transactional = batch.Flags|segment.FlagTransactional, true
	}
	l.batches = append(l.batches, batch)
	f.call.Parts = append(f.call.Parts, part)
	f.kafka = append(f.kafka, e)
	f.natives = append(f.natives, make([]*pushItem, info.Span)...)
	at := len(l.hashes)
	l.hashes = append(l.hashes, make([][16]byte, info.Span)...)
	if e.ids == nil {
		return nil
	}
	for delta, h := range e.ids.Hashes {
		if !e.omits(delta) {
			l.hashes[at+delta] = h
		}
	}
	for _, u := range e.ids.UIDs {
		if !e.omits(u.Delta) {
			l.uids = append(l.uids, store.UID{Index: int32(at + u.Delta), Hi: u.Hi, Lo: u.Lo})
		}
	}
	if e.ids.TTLs != nil {
		l.ttls = append(l.ttls, make([]int64, at-len(l.ttls))...)
		l.ttls = append(l.ttls, e.ids.TTLs[:info.Span]...)
	}
	return nil
}

// appendBatches appends the slices of data that entries describe.
func appendBatches(dst [][]byte, data []byte, entries []segment.BatchEntry) [][]byte {
	for _, e := range entries {
		dst, data = append(dst, data[:e.Length]), data[e.Length:]
	}
	return dst
}
