package share

import (
	"cmp"
	"time"

	"github.com/zeebo/xxh3"

	"queenmq/queen/internal/model"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// A group that keeps order by key gets the key of each proposed record, and SQL decides which must wait. The broker
// remembers no key beyond a proposal. store/schema/functions/locks/README.md has the rules.

const (
	// repeatsMax limits the records that a proposal adds because others repeat a key.
	repeatsMax = 1000
	// passFor is how long a request stays in a partition whose records all have to wait, before it tries the others.
	passFor = 250 * time.Millisecond
	// togetherBatches is the backlog from which a partition can serve concurrent pops; see Leased.Together.
	togetherBatches = 16
	// passedMax limits such partitions in a round of a fetch, which must then check its deadline.
	passedMax = 4
)

// KeyHash returns the stored form of a record's key, which must never change. It is 0 without a key. As in Kafka, an
// empty key is a key.
func KeyHash(key []byte) int64 {
	if key == nil {
		return 0
	}
	return cmp.Or(int64(xxh3.Hash(key)), 1)
}

// hasOrder reports whether the group has the order that a pop asks for. An empty one accepts any.
func (s *snapshot) hasOrder(order string) bool {
	return order == "" || s.KeyOrder == (order == model.OrderKey)
}

// addKey adds the key of a proposed record, and returns how many records that supplies. A repeated key will have
// to wait, so a request needs another record in its place.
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
	if len(p.demands) > 0 { // only now, because the rest of a batch adds nothing to a response
		p.supply(0, size)
	}
	return whole, err
}

// extendHole continues a hole at the end of the proposal as far as its segment shows, at most to the offset last. SQL
// then drops the waiting records in it together. After a compaction it would otherwise wake them one per commit.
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
