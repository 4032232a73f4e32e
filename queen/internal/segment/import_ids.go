package segment

import (
	"time"

	"queenmq/dedup"
	"queenmq/queen/internal/record"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// A range of imported ids ends before an id that would exceed one of these limits.
const (
	importIDGapMax   = 64   // offsets without an id, each of which takes as much space as an id
	importIDRangeMax = 8192 // offsets, because a lookup reads a whole range
)

// ImportedIDs collects the ids of another cluster's records that are still within the dedup window.
type ImportedIDs struct {
	Source string // the queue's dedup source
	Window time.Duration
	Now    time.Time
	From   int64 // the first offset that counts

	Ranges []store.ImportIDs
	Hashes int // in all ranges
}

// Read adds the ids of a batch, which must follow the earlier ones, and returns where readers find
// them. The source has accepted the records, so none is refused: an id that is too long or an invalid TTL
// is ignored.
func (c *ImportedIDs) Read(b record.Imported, decompressedMax int) (IDSource, error) {
	if c.Source == queentype.DedupSourceNone {
		return IDsGenerated, nil
	}
	source, header := idSourceOf(c.Source)
	if !c.within(b.Info.MaxTimestamp, 0) {
		return IDsGenerated, nil
	}
	entry := kafkaEntryOf(source)
	err := record.Each(b.Data, decompressedMax, func(r record.Record) error {
		id, _, _ := recordID(entry, header, &r)
		if len(id) > queentype.IDBytesMax {
			source = IDsGenerated // an ack could not name it
			return nil
		}
		text, _ := r.Header(HeaderTTL)
		ttl := int64(0)
		if text != nil {
			ttl, _ = parseTTL(text)
		}
		if offset := b.Base + int64(r.OffsetDelta); id != nil && offset >= c.From && c.within(r.Timestamp, ttl) {
			c.add(offset, dedup.Of(id), ttl)
		}
		return nil
	})
	return source, err
}

// within reports whether a record's id still counts, by its timestamp. A record may have none.
func (c *ImportedIDs) within(timestamp, ttl int64) bool {
	lasts := c.Window.Milliseconds()
	if ttl > 0 {
		lasts = min(lasts, ttl)
	}
	return timestamp < 0 || timestamp >= c.Now.UnixMilli()-lasts
}

func (c *ImportedIDs) add(offset int64, hash dedup.Hash, ttl int64) {
	var r *store.ImportIDs
	if n := len(c.Ranges); n > 0 {
		r = &c.Ranges[n-1]
	}
	if r == nil || offset-r.Base-int64(len(r.Hashes)) > importIDGapMax || offset-r.Base >= importIDRangeMax {
		c.Ranges = append(c.Ranges, store.ImportIDs{Base: offset})
		r = &c.Ranges[len(c.Ranges)-1]
	}
	at := int(offset - r.Base)
	c.Hashes += at + 1 - len(r.Hashes)
	r.Hashes = append(append(r.Hashes, make([][16]byte, at-len(r.Hashes))...), hash)
	if ttl > 0 || r.TTLs != nil {
		r.TTLs = append(append(r.TTLs, make([]int64, at-len(r.TTLs))...), ttl)
	}
}
