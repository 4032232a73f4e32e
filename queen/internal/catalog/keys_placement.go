package catalog

import (
	"cmp"
	"fmt"
	"hash/maphash"
	"iter"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"queenmq/queen/queentype"
	"queenmq/store"
)

// This file has the rule that keeps a key in one partition. It makes no SQL call.

const (
	// growthGrace covers the default metadata refresh of the common clients. Sarama's is the longest, with 10 minutes.
	growthGrace = 15 * time.Minute
	// keysPerBatch is how many keys of a batch are compared with a topic's only hash, if that is not enforced.
	keysPerBatch = 16

	strayRenewedAfter  = time.Hour
	strayReplacedAfter = 24 * time.Hour
	followAgainAfter   = time.Minute // limits the catalog changes of a topic whose producers use two hashes
)

// placement is a store.KeyPlacement that can be compared. hashes is empty until the first keyed write.
type placement struct {
	hashes hashSet
	likely hashSet // the default of a Kafka client whose keys fit it; may be empty
	pushed bool
	stray  store.StrayKeys // zero if all keys have fitted
}

func placementOf(row *store.KeyPlacement) placement {
	p := placement{hashes: hashesNamed(row.Hashes...), likely: hashesNamed(row.Likely...), pushed: row.Pushed}
	if row.Stray != nil {
		p.stray = *row.Stray
	}
	return p
}

func (p placement) row() store.KeyPlacement {
	row := store.KeyPlacement{Hashes: p.hashes.names(), Likely: p.likely.names(), Pushed: p.pushed}
	if p.stray.At != 0 {
		row.Stray = &p.stray
	}
	return row
}

// withStated returns the placement of a topic whose option keyHash names the hash stated, or none.
func (p placement) withStated(stated hashSet, now time.Time) placement {
	if stated == 0 {
		return p
	}
	if p.hashes&stated == 0 {
		p.stray = store.StrayKeys{Writer: earlierWriters, Hash: p.hashes.name(), Against: stated.name(), At: now.Unix()}
	}
	p.hashes = stated
	return p
}

// withPushes returns the placement once the likely one of its hashes, or else the first, has chosen among count partitions for the keys.
func (p placement) withPushes(keys iter.Seq[[]byte], count int) placement {
	for key := range keys {
		p.pushed = true
		if p.hashes.single() {
			break
		}
		p.hashes = p.hashes.sending(key, int32(cmp.Or(p.hashes&p.likely, p.hashes).partition(key, count)), count)
	}
	return p
}

// withStray returns the placement after a writer's keys have fitted none of its hashes. uses is the writer's hash, if its
// keys have shown that. The topic then follows the writer, unless that would move a key that Queen has placed.
func (p placement) withStray(writer string, uses hashSet, now time.Time) placement {
	age := now.Sub(time.Unix(p.stray.At, 0))
	switch {
	case uses != 0 && (p.stray.Hash == "" || age > strayRenewedAfter || !p.pushed && age > followAgainAfter):
		p.stray = store.StrayKeys{Writer: writer, Hash: uses.name(), Against: p.hashes.name(), At: now.Unix()}
		if !p.pushed {
			p.hashes = uses
		}
	case age > strayReplacedAfter:
		p.stray = store.StrayKeys{Writer: writer, Against: p.hashes.name(), At: now.Unix()}
	case age > strayRenewedAfter:
		p.stray.At = now.Unix()
	}
	return p
}

// EnforcesHash reports whether a topic refuses a key that is not in the partition of the topic's hash.
func EnforcesHash(q *queentype.Queue) bool {
	hash := q.Options.KeyHash()
	return q.Fixed && q.Partitions > 1 && hash != queentype.KeyHashAny && (hash != queentype.KeyHashDefault || q.Options.Order == queentype.OrderKey)
}

// hashes returns the hashes that a write may fit.
func (r *Routing) hashes() hashSet { return cmp.Or(r.stated, r.placed.hashes, allHashes) }

// recorded reports whether the stored placement has the hashes that apply.
func (r *Routing) recorded() bool { return r.placed.hashes == r.hashes() }

// PartitionOfKey returns the one of n partitions that Queen's own writers choose for a key.
func (r *Routing) PartitionOfKey(key []byte, n int) int { return r.hashes().partition(key, n) }

// KeyFit finds the hashes that send some keys to one partition.
type KeyFit struct {
	routing   *Routing
	partition int32
	former    []int   // the earlier partition counts that the writer may have used
	hashes    hashSet // those that fit all keys so far
	keys      int
}

// FitKeys starts to compare the keys that a writer sends to p with the topic's hashes.
func FitKeys(p *Partition) KeyFit {
	r := p.Queue.Routing.Load()
	return r.fit(p.Number, r.hashes())
}

// fit returns a KeyFit for some hashes. A client learns of added partitions only at its next metadata refresh, and does not
// route a refused record again, so the former counts hold for that long.
func (r *Routing) fit(partition int32, hashes hashSet) KeyFit {
	f := KeyFit{routing: r, partition: partition, hashes: hashes}
	if len(r.FormerCounts) > 0 && time.Since(r.GrownAt) < growthGrace {
		f.former = r.FormerCounts
	}
	return f
}

// Add compares a key, and reports whether further keys matter.
func (f *KeyFit) Add(key []byte) (more bool) {
	if f.routing.Count < 2 {
		return false
	}
	f.add(key)
	return f.hashes != 0 && (f.keys < keysPerBatch || f.routing.enforced || !f.hashes.single())
}

func (f *KeyFit) add(key []byte) {
	if key == nil || len(key) == 0 && !f.routing.enforced { // librdkafka gives an empty key a random partition
		return
	}
	fitting := f.hashes.sending(key, f.partition, f.routing.Count)
	for _, count := range f.former {
		fitting |= (f.hashes &^ fitting).sending(key, f.partition, count)
	}
	f.hashes = fitting
	f.keys++
}

// Known reports whether the topic's stored placement already accounts for the keys, as it does for almost every write.
func (f *KeyFit) Known() bool {
	return f.keys == 0 || f.routing.recorded() && f.hashes == f.routing.placed.hashes
}

// Refusal returns the error for keys that fit none of the hashes of a topic that enforces them, or nil.
func (f *KeyFit) Refusal(p *Partition, w KeyWriter) error {
	if f.hashes != 0 || !f.routing.enforced {
		return nil
	}
	return w.refusal(p, f.routing.hashes())
}

// KeyWriter is a writer that chooses partitions itself: a Kafka client, or if Kafka is false, a push that names its partition.
type KeyWriter struct {
	Kafka              bool
	ClientID, Software string
}

// earlierWriters stands for the writers of the messages that a topic had before its hash was recorded or stated.
const earlierWriters = "earlier writers"

func (w KeyWriter) String() string {
	switch {
	case !w.Kafka:
		return "pushes that name a partition"
	case w.Software == "":
		return fmt.Sprintf("Kafka client %.100q", w.ClientID)
	}
	return fmt.Sprintf("Kafka client %.100q (%.100q)", w.ClientID, w.Software)
}

// defaultHash returns the hash that the client's software uses unless it is configured otherwise, if that is not murmur2.
func (w KeyWriter) defaultHash() hashSet {
	switch {
	case strings.Contains(w.Software, "rdkafka"), slices.Contains([]string{"confluent-kafka-python", "confluent-kafka-go", "confluent-kafka-dotnet"}, w.Software):
		return hashesNamed(queentype.KeyHashCRC32)
	case w.Software == "sarama":
		return hashesNamed(queentype.KeyHashFNV1a)
	}
	return 0
}

func (w KeyWriter) refusal(p *Partition, hashes hashSet) error {
	fix := "omit the partition"
	if w.Kafka {
		fix = "name no partition in records, give them no empty key, and set " + cmp.Or(queentype.KeyHashSettings(hashes.name()), "the partitioner of the topic's other producers") +
			". If all writers use another hash, state it with the topic config " + queentype.KeyHashConfig
	}
	return fmt.Errorf("%w: topic %q keeps each key in the partition that %s gives it, which for this key is not %d; %s",
		queentype.ErrInvalidRecord, p.Queue.Name(), hashes.name(), p.Number, fix)
}

// Limits of the work for keys that fit none of a topic's hashes.
const (
	strayKeysPerMinute = 256
	strayKeysPerBatch  = 64
	strayBatchCostMin  = 4
	// chanceMax is the chance at which keys are taken to show their writer's hash. A partitioner that uses no hash
	// gets a new try with every few keys, so it must be tiny.
	chanceMax = 1e-12
)

var keySeed = maphash.MakeSeed()

// hashEvidence holds the hashes that fit some keys, and the first distinct ones of those keys.
type hashEvidence struct {
	hashes hashSet
	keys   []uint64
}

func (e *hashEvidence) addKey(key uint64) {
	if len(e.keys) < strayKeysPerBatch && !slices.Contains(e.keys, key) {
		e.keys = append(e.keys, key)
	}
}

// shown returns the hashes if so many keys among count partitions cannot fit them by chance.
func (e *hashEvidence) shown(count int) hashSet {
	if math.Pow(float64(count), -float64(len(e.keys))) > chanceMax {
		return 0
	}
	return e.hashes
}

// strayKeys looks for the hash of the writers that a topic's hashes do not fit. It is safe for concurrent use.
type strayKeys struct {
	mu       sync.Mutex // guards the rest
	evidence hashEvidence
	since    time.Time
	spent    int // of strayKeysPerMinute
}

// wanted reports whether further keys should be examined now.
func (s *strayKeys) wanted(now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if now.Sub(s.since) >= time.Minute {
		s.since, s.spent = now, 0
	}
	return s.spent < strayKeysPerMinute
}

// add takes the keys of one write, and returns the hashes that the latest such writes have shown.
func (s *strayKeys) add(write hashEvidence, count int) hashSet {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.spent += max(len(write.keys), strayBatchCostMin)
	s.evidence.hashes &= write.hashes
	if s.evidence.hashes == 0 {
		s.evidence = hashEvidence{hashes: write.hashes}
	}
	for _, key := range write.keys {
		s.evidence.addKey(key)
	}
	return s.evidence.shown(count)
}
