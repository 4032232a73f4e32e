package share

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/zeebo/xxh3"

	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// If a group keeps order by key, a proposal includes a hash of each record's key, and SQL decides which records must
// wait for an earlier one with the same key. The broker remembers keys only to choose the records that it caches.
// store/schema/functions/locks/README.md has the rules.

const (
	// repeatsMax limits the extra records that a proposal adds to make up for records with a repeated key.
	repeatsMax = 1000
	// keySearchMax is how long a request keeps reading past records that wait for their keys in one partition, before it
	// tries other partitions.
	keySearchMax = 250 * time.Millisecond
	// togetherBatches is the backlog, in pop batches, from which concurrent pops should share a partition; see
	// Leased.PopTogether.
	togetherBatches = 16
	// keySearchesPerRound limits the partitions in which one round of a fetch spends keySearchMax. The round then ends, so that the
	// fetch can check its deadline.
	keySearchesPerRound = 4
)

// KeyHash returns the hash of a record's key, or 0 if it has no key. As in Kafka, an empty key is a key. The hashes are
// stored in PostgreSQL, so this function must never change.
func KeyHash(key []byte) int64 {
	if key == nil {
		return 0
	}
	return cmp.Or(int64(xxh3.Hash(key)), 1)
}

// hasOrder reports whether the group has the order that a pop asks for. An empty order matches any group.
func (s *snapshot) hasOrder(order string) bool {
	return order == "" || s.KeyOrder == (order == queentype.OrderKey)
}

// addKey adds the key of a proposed record. It returns 1 if the record counts towards the current demand, and otherwise
// 0. A record that repeats a key of the proposal will have to wait, so the request needs another in its place.
func (p *proposal) addKey(m *queentype.StoredMessage) (records int) {
	if p.keys == nil {
		return 1
	}
	key := KeyHash(m.Key)
	p.Offsets, p.Keys = append(p.Offsets, m.Offset), append(p.Keys, key)
	if key != 0 && p.keys[key] && !p.demands[0].spare && p.repeats < repeatsMax {
		p.repeats++
		return 0
	}
	p.keys[key] = true
	return 1
}

// addKeyedBatch is addBatch for a share group that keeps order by key. It may stop within the batch.
func (p *proposal) addKeyedBatch(seg *segment.Segment, last int64) (whole bool, err error) {
	b, size := &seg.Batches[0], 0
	whole = true
	err = p.singles.messages(seg, p.next, func(m queentype.StoredMessage) bool {
		if m.Offset > last {
			return false
		}
		whole = !p.full()
		if whole {
			p.addRun(m.Offset-1, store.ShareHole)
			p.addRun(m.Offset, p.producerOf(b))
			size += p.includeBatch(b)
			p.supply(p.addKey(&m), 0)
		}
		return whole
	})
	// The bytes are deducted only now, so that the byte limit cannot end the proposal within the batch. The whole batch
	// counts, because SQL has yet to decide which of its records the response will contain.
	if len(p.demands) > 0 {
		p.supply(0, size)
	}
	return whole, err
}

// passedSegment is proposal.segment for an offset that the group has passed. It prefers the record's copy in the cache
// by key. If there is none, it fills that cache from the record's segment and from those that were read with it.
func (p *proposal) passedSegment(ctx context.Context, last int64) (*segment.Segment, error) {
	cache := &p.cache.byKey
	if record := cache.records[p.next]; record != nil {
		return record, nil
	}
	offered := p.read
	first, err := p.logSegment(ctx, last, passedReadMax)
	if first == nil || p.next < p.filledTo {
		return first, err
	}
	if p.ready == nil {
		p.ready = p.state.readyOffsets()
	}
	for seg, now := first, time.Now(); seg == first || seg != nil && offered < p.read; seg = p.cache.at(p.filledTo) {
		_ = cache.fill(seg, p.state.Next, p.ready, now) // a damaged batch is reported when one of its records is proposed
		cache.trim(p.state.Start, p.cacheLimit, now)
		offered, p.filledTo = offered+seg.Size(), seg.End+1
	}
	return cmp.Or(cache.records[p.next], first), nil
}

// readyOffsets returns the ascending offsets of the due retries and of the available ranges that have one record. A
// record that has waited for its key is one or the other.
func (s *snapshot) readyOffsets() (offsets []int64) {
	for _, r := range s.Available {
		if r[0] == r[1] {
			offsets = append(offsets, r[0])
		}
	}
	for _, r := range s.Retries {
		offsets = append(offsets, r[0])
	}
	slices.Sort(offsets)
	return offsets
}

// advanceKeys tells the cache by key which records were granted.
func (p *proposal) advanceKeys(grants []store.ShareGrant, now time.Time) {
	for _, g := range grants {
		for i, _ := slices.BinarySearch(p.Offsets, g.First); i < len(p.Offsets) && p.Offsets[i] <= g.Last; i++ {
			p.cache.byKey.advance(p.Keys[i], p.Offsets[i], now)
		}
	}
}

// extendHole extends a hole at the end of the proposal up to the next record in the cached segment, but not beyond the
// offset last. It applies only to order by key. SQL then drops all waiting records in the hole at once. Otherwise it
// would wake the records that compaction has removed one at a time, with a commit for each.
func (p *proposal) extendHole(last int64) error {
	n, seg := len(p.Producers)-1, p.cache.at(p.next)
	if p.keys == nil || n < 0 || p.Producers[n] != store.ShareHole || seg == nil {
		return nil
	}
	err := seg.Messages(p.next, 1, func(m queentype.StoredMessage) bool {
		last = min(last, m.Offset-1)
		return false
	})
	if err == nil {
		p.addRun(min(last, seg.End), store.ShareHole)
	}
	return err
}
