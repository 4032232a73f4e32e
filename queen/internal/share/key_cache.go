package share

import (
	"cmp"
	"slices"
	"sort"
	"time"

	"queenmq/queen/internal/segment"
)

const (
	// keyIdleAfter is how long the records of a key stay cached without a delivery. Another broker may have finished them.
	keyIdleAfter = time.Minute
	// keyOverhead and recordOverhead estimate the memory of the cache's own structures.
	keyOverhead    = 128
	recordOverhead = 48
	// extractBytesMax limits the records that are copied at once, because a compressed segment may hold any amount.
	extractBytesMax = 8 << 20
)

// keyCache keeps copies of the records that a group with order by key has passed and will need next. Each key advances
// through the log at its own pace, so the segments of all keys would not fit in memory, and each delivery would read
// one. The cache holds the next few records of each key instead. It only saves reads: SQL decides what is delivered.
type keyCache struct {
	keys       map[int64]*cachedKey       // by KeyHash
	records    map[int64]*segment.Segment // by offset; see segment.Segment.Extract
	size       int64
	prunedSize int64 // the size after the latest call of prune
}

// cachedKey is a key that has had a waiting record.
type cachedKey struct {
	current int64 // the latest offset that was ready or granted; the key's lower offsets are finished
	usedAt  time.Time
	records []*segment.Segment // ascending
}

func cachedSize(record *segment.Segment) int64 { return int64(record.Size()) + recordOverhead }

// search returns the index of the key's first record at or after an offset.
func (k *cachedKey) search(offset int64) int {
	i, _ := slices.BinarySearchFunc(k.records, offset, func(r *segment.Segment, offset int64) int { return cmp.Compare(r.End, offset) })
	return i
}

// fitting returns the number and the size of the key's first records that fit in quota bytes.
func (k *cachedKey) fitting(quota int64) (n int, size int64) {
	for ; n < len(k.records) && size+cachedSize(k.records[n]) <= quota; n++ {
		size += cachedSize(k.records[n])
	}
	return n, size
}

// fill copies records below the offset end from seg. It takes those at the ascending offsets ready, and those that wait
// behind a record which is or was ready.
func (c *keyCache) fill(seg *segment.Segment, end int64, ready []int64, now time.Time) error {
	if c.keys == nil {
		c.keys, c.records = map[int64]*cachedKey{}, map[int64]*segment.Segment{}
	}
	var k *cachedKey
	wanted := func(offset int64, key []byte) bool {
		hash := KeyHash(key)
		if _, isReady := slices.BinarySearch(ready, offset); isReady && hash != 0 {
			if c.keys[hash] == nil {
				c.keys[hash], c.size = &cachedKey{}, c.size+keyOverhead
			}
			c.advance(hash, offset, now)
		}
		k = c.keys[hash]
		return k != nil && offset >= k.current && c.records[offset] == nil
	}
	sizeMax := c.size + extractBytesMax
	return seg.Extract(seg.Base, end-1, wanted, func(record *segment.Segment) bool {
		k.records = slices.Insert(k.records, k.search(record.End), record)
		c.records[record.End], c.size = record, c.size+cachedSize(record)
		return c.size < sizeMax
	})
}

// advance notes that a key has reached an offset. The record at that offset stays, because it may be retried.
func (c *keyCache) advance(hash, offset int64, now time.Time) {
	if k := c.keys[hash]; k != nil {
		k.current, k.usedAt = offset, now
		c.drop(k, 0, k.search(offset))
	}
}

// drop removes a key's records from the index i to below j.
func (c *keyCache) drop(k *cachedKey, i, j int) {
	for _, record := range k.records[i:j] {
		delete(c.records, record.End)
		c.size -= cachedSize(record)
	}
	k.records = slices.Delete(k.records, i, j)
	if len(k.records) < cap(k.records)/4 {
		k.records = append([]*segment.Segment(nil), k.records...)
	}
}

func (c *keyCache) dropKey(hash int64) {
	k := c.keys[hash]
	c.drop(k, 0, len(k.records))
	delete(c.keys, hash)
	c.size -= keyOverhead
}

// trim keeps the cache within limit bytes. All offsets below start are finished. It visits the keys only if the cache is
// full or has doubled, and then frees enough for several calls of fill.
func (c *keyCache) trim(start, limit int64, now time.Time) {
	if c.size <= min(limit, 2*c.prunedSize) {
		return
	}
	full := c.size > limit
	c.prune(start, now)
	if full {
		c.shrink(limit - limit/8)
	}
	if len(c.keys) == 0 {
		*c = keyCache{}
	}
}

// prune drops finished records and idle keys.
func (c *keyCache) prune(start int64, now time.Time) {
	for hash, k := range c.keys {
		c.drop(k, 0, k.search(start))
		if len(k.records) == 0 || now.Sub(k.usedAt) > keyIdleAfter {
			c.dropKey(hash)
		}
	}
	c.prunedSize = c.size
}

// shrink reduces the cache to at most target bytes. It gives all keys the same quota, so it drops the records that have
// the most others of their key ahead. Those are needed last.
func (c *keyCache) shrink(target int64) {
	quota := int64(sort.Search(int(target), func(quota int) bool {
		size := int64(len(c.keys)) * keyOverhead
		for _, k := range c.keys {
			_, kept := k.fitting(int64(quota) + 1)
			size += kept
		}
		return size > target
	}))
	for hash, k := range c.keys {
		n, _ := k.fitting(quota)
		switch {
		case c.size <= target:
			return
		case n == 0:
			c.dropKey(hash)
		default:
			c.drop(k, n, len(k.records))
		}
	}
}
