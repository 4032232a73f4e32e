package segment

import (
	"bytes"
	"time"

	"queenmq/queen/internal/record"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// An imported row ends before a batch that would exceed one of these limits.
const (
	// importGapsMax limits the missing offsets between and inside a row's batches. A pop completes
	// those one by one, whereas a gap between rows costs nothing.
	importGapsMax = 4096
	// importPeriodMs limits the record times of a row, because retention deletes whole rows.
	importPeriodMs = int64(time.Hour / time.Millisecond)
	// importOffsetsMax keeps relative offsets within 32 bits.
	importOffsetsMax = 1 << 30
)

// Importer lays out the batches of another cluster's log as rows. The zero value with BytesMax and
// Now set is ready for use.
type Importer struct {
	BytesMax int // of a row with several batches
	Now      time.Time
	Source   string // the queue's dedup source
	Rows     []ImportedRow
}

// ImportedRow is a row that has yet to be encoded.
type ImportedRow struct {
	row     store.ImportSegment
	header  Header
	Batches [][]byte
	gaps    int64
	firstMs int64
}

// Add adds a batch, which must follow the earlier ones.
func (im *Importer) Add(b record.Imported, ids IDSource) {
	created := im.Now.UnixMilli()
	if b.Info.MaxTimestamp >= 0 {
		created = min(created, b.Info.MaxTimestamp)
	}
	im.add(b.Base, b.Data, KafkaEntry(b.Info, len(b.Data), ids), created)
	if ids == IDsNamedHeader {
		_, im.Rows[len(im.Rows)-1].header.IDHeader = idSourceOf(im.Source)
	}
}

// Close adds a commit marker at the offset last. A Kafka consumer advances only over the batches
// that it receives, so a log must not end with a gap. Every reader already skips markers. No
// producer has the id 0. A timestamp of 0 is unknown.
func (im *Importer) Close(last, timestamp int64) {
	if timestamp <= 0 {
		timestamp = -1
	}
	data := record.Marker(queentype.ProducerID{}, true, timestamp)
	im.add(last, data, markerEntry(data, timestamp), min(timestamp, im.Now.UnixMilli()))
}

func (im *Importer) add(base int64, data []byte, entry BatchEntry, createdMs int64) {
	if n := len(im.Rows); n == 0 || !im.Rows[n-1].takes(base, entry, createdMs, im.BytesMax) {
		im.Rows = append(im.Rows, ImportedRow{
			row:    store.ImportSegment{Base: base, End: base - 1, MaxTimestamp: -1, CreatedMs: -1},
			header: Header{Runs: []IDRun{{Base: NewIDBase(im.Now)}}}, firstMs: createdMs,
		})
	}
	r := &im.Rows[len(im.Rows)-1]
	entry.Gap = uint32(base - r.row.End - 1)
	r.header.Entries, r.Batches = append(r.header.Entries, entry), append(r.Batches, data)
	r.header.Transactional = r.header.Transactional || entry.Flags&(FlagControl|FlagTransactional) != 0
	r.gaps += int64(entry.Gap) + int64(entry.Span-entry.Records)
	r.row.End = base + int64(entry.Span) - 1
	r.row.Records += int32(entry.Records)
	r.row.Size += int32(entry.Length)
	r.row.MaxTimestamp, r.row.CreatedMs = max(r.row.MaxTimestamp, entry.MaxTimestamp), max(r.row.CreatedMs, createdMs)
}

func (r *ImportedRow) takes(base int64, entry BatchEntry, createdMs int64, bytesMax int) bool {
	missing := base - r.row.End - 1 + int64(entry.Span-entry.Records)
	return int(r.row.Size)+int(entry.Length) <= bytesMax && missing <= importGapsMax-r.gaps &&
		createdMs-r.firstMs <= importPeriodMs && base-r.row.Base <= importOffsetsMax
}

// Encode returns the row with its batches. If refs is not nil, it has one reference per batch, which
// the row holds instead.
func (r *ImportedRow) Encode(refs []store.Reference) store.ImportSegment {
	row, h := r.row, r.header
	h.InObject = refs != nil
	if !h.InObject {
		row.Header, row.Data = Encode(h, bytes.Join(r.Batches, nil))
		return row
	}
	row.Header = h.AppendTo(nil)
	for _, ref := range refs {
		row.Data = ref.AppendTo(row.Data)
	}
	return row
}
