package maintenance

import (
	"hash/maphash"
	"math"
	"time"

	"queenmq/queen/internal/record"
	"queenmq/queen/internal/segment"
	"queenmq/store"
)

// compaction holds the inputs of one pass. It removes expired tombstones and records whose
// key recurs before the pass's end. Keyless records, which predate the policy, are kept. A
// tombstone's retention starts at the first pass that finds it to be its key's latest
// record. Passes run in offset order, so older values are gone by then and removing the
// tombstone cannot resurrect them.
type compaction struct {
	latest        *latestKeys
	now           time.Time      // by the database's clock
	tombstonesDue uint32         // expiry for newly found tombstones, in Unix seconds
	liveTxns      map[int64]bool // producers with a kept transactional batch since their last marker
}

// newCompaction prepares a pass at the database time now.
func newCompaction(latest *latestKeys, now time.Time, tombstoneRetentionMs int64) *compaction {
	c := &compaction{latest: latest, now: now, liveTxns: map[int64]bool{}, tombstonesDue: math.MaxUint32} // in 2106
	if tombstoneRetentionMs < math.MaxUint32*1000 {
		// Round up, so that a tombstone never expires early or within this pass.
		c.tombstonesDue = uint32(min(max((now.UnixMilli()+tombstoneRetentionMs+999)/1000, now.Unix()+1), math.MaxUint32))
	}
	return c
}

// segment compacts one segment. If it is the partition's last, its final record is always
// kept, so that a row still marks the log end.
func (c *compaction) segment(row store.SegmentRow, filter segment.Filter, last bool) (compacted, error) {
	return rewriteSegment(row, func(b *segment.Batch, lastBatch bool) ([]byte, segment.BatchEntry, error) {
		return c.batch(b, filter, last && lastBatch)
	})
}

// records compacts a batch of committed records and returns its remaining data and header entry.
func (c *compaction) records(b *segment.Batch, last bool) ([]byte, segment.BatchEntry, error) {
	entry := b.Entry
	expired := entry.TombstonesDue != 0 && c.now.Unix() >= int64(entry.TombstonesDue)
	out := make([]bool, entry.Span)
	removed, tombstones := 0, 0
	newest, newestExpired := int32(0), false
	err := record.Each(b.Data, segment.StoredRecordsMax, func(r record.Record) error {
		newest, newestExpired = r.OffsetDelta, false
		if r.Key == nil {
			return nil
		}
		switch {
		case c.latest.superseded(r.Key, b.Base+int64(r.OffsetDelta)):
			out[r.OffsetDelta] = true
			removed++
		case r.Value == nil && expired:
			out[r.OffsetDelta], newestExpired = true, true
			removed++
		case r.Value == nil:
			tombstones++
		}
		return nil
	})
	if err != nil {
		return nil, entry, err
	}
	if last && newestExpired {
		out[newest] = false
		removed--
		tombstones++
	}
	switch {
	case tombstones == 0:
		entry.TombstonesDue = 0
	case entry.TombstonesDue == 0:
		entry.TombstonesDue = c.tombstonesDue
	}
	return dropRecords(b, entry, removed, func(delta int) bool { return out[delta] })
}

// batch compacts a batch of any kind. It must see a partition's batches in offset order,
// from the log start on.
func (c *compaction) batch(b *segment.Batch, filter segment.Filter, last bool) ([]byte, segment.BatchEntry, error) {
	if b.Entry.Flags&segment.FlagControl != 0 {
		return b.Data, c.marker(b, last), nil
	}
	if filter.Hides(b) {
		return nil, segment.BatchEntry{}, nil
	}
	data, entry, err := c.records(b, last)
	if entry.Records > 0 && entry.Flags&segment.FlagTransactional != 0 {
		c.liveTxns[b.ProducerID()] = true
	}
	return data, entry, err
}

// marker returns the new entry of a transaction marker. Once its transaction has no records
// left, a marker expires like a tombstone, so that consumers that read them still reach it.
func (c *compaction) marker(b *segment.Batch, last bool) segment.BatchEntry {
	entry := b.Entry
	switch {
	case c.liveTxns[b.ProducerID()]:
		delete(c.liveTxns, b.ProducerID())
	case entry.TombstonesDue == 0:
		entry.TombstonesDue = c.tombstonesDue
	case c.now.Unix() >= int64(entry.TombstonesDue) && !last:
		entry.Records = 0
	}
	return entry
}

// latestKeys maps each key to its latest offset. Keys are stored as randomly seeded
// 128-bit hashes, so clients cannot craft collisions. It is not safe for concurrent use.
type latestKeys struct {
	max   int // limit on keys, which take about 60 bytes each
	seeds [2]maphash.Seed
	last  map[[2]uint64]int64
}

// newLatestKeys returns a map that reports full at max keys.
func newLatestKeys(max int) *latestKeys {
	return &latestKeys{
		max: max, seeds: [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}, last: map[[2]uint64]int64{},
	}
}

func (l *latestKeys) hash(key []byte) [2]uint64 {
	return [2]uint64{maphash.Bytes(l.seeds[0], key), maphash.Bytes(l.seeds[1], key)}
}

// add records a key's offset. Offsets must be added in ascending order.
func (l *latestKeys) add(key []byte, offset int64) { l.last[l.hash(key)] = offset }

// full reports whether further segments must wait for another pass.
func (l *latestKeys) full() bool { return len(l.last) >= l.max }

// superseded reports whether the key occurs after the offset.
func (l *latestKeys) superseded(key []byte, offset int64) bool {
	last, ok := l.last[l.hash(key)]
	return ok && last > offset
}
