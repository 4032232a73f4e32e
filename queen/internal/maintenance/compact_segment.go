package maintenance

import (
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
