package catalog

import (
	"errors"
	"hash/fnv"
	"slices"
	"strings"
	"sync"
	"time"

	"queenmq/queen/internal/record"
)

// Limits of what a broker notes between two exchanges.
const (
	queuesMax            = 1024
	recordsPerWriter     = 128 // a writer's budget
	recordsPerBatch      = 32
	bytesPerRecord       = 1024 // a compressed batch uses one record of the budget for this many bytes
	keyBytesMax          = 4096
	nameBytesMax         = 100
	decompressedBytesMax = 16 << 20
)

// notes holds a queue's placements since its last exchange.
type notes struct {
	queue int64

	// Guarded by KeyCheck.mu.
	due       time.Time
	exchanges int

	mu      sync.Mutex // guards the rest
	count   int        // as in basis
	writers []writerSample
	spent   []int // of each writer's budget
}

// withBudget calls note if the writer has budget left in the queue, and reports whether it has. note may be nil.
func (svc *KeyCheck) withBudget(q *Queue, w KeyWriter, note func(n *notes, writer int)) bool {
	if q.Desc.Load().Partitions < 2 || RequiredHash(q.Desc.Load()) != nil {
		return false
	}
	n := svc.notesOf(q.ID)
	if n == nil {
		return false
	}
	w.ClientID, w.Software = w.ClientID[:min(len(w.ClientID), nameBytesMax)], w.Software[:min(len(w.Software), nameBytesMax)]
	n.mu.Lock()
	defer n.mu.Unlock()
	if count := q.Routing.Load().Count; count != n.count {
		n.count, n.writers, n.spent = count, nil, nil
	}
	i := slices.IndexFunc(n.writers, func(o writerSample) bool { return o.KeyWriter == w })
	if i < 0 && hasRoom(n.writers, w) {
		w.ClientID, w.Software = strings.Clone(w.ClientID), strings.Clone(w.Software)
		i, n.writers, n.spent = len(n.writers), append(n.writers, writerSample{KeyWriter: w}), append(n.spent, 0)
	}
	if i < 0 || n.spent[i] >= recordsPerWriter {
		return false
	}
	if note != nil {
		note(n, i)
	}
	return true
}

// notesOf returns nil if too many queues have notes.
func (svc *KeyCheck) notesOf(queue int64) *notes {
	svc.mu.RLock()
	n, full := svc.notes[queue], len(svc.notes) >= queuesMax
	svc.mu.RUnlock()
	if n != nil || full {
		return n
	}
	svc.mu.Lock()
	defer svc.mu.Unlock()
	if svc.notes[queue] == nil {
		svc.notes[queue] = &notes{queue: queue, due: time.Now()}
	}
	return svc.notes[queue]
}

// Wants reports whether a writer's next records in the queue would be noted.
func (svc *KeyCheck) Wants(q *Queue, w KeyWriter) bool { return svc.withBudget(q, w, nil) }

// Note notes that a writer sends a key to a partition. It returns false if the writer's budget is used up.
func (svc *KeyCheck) Note(p *Partition, w KeyWriter, key []byte) bool {
	return svc.withBudget(p.Queue, w, func(n *notes, writer int) {
		n.spent[writer]++
		if len(key) > 0 && len(key) <= keyBytesMax { // librdkafka gives an empty key a random partition
			n.writers[writer].Keys = append(n.writers[writer].Keys, placementOf(key, p.Number, n.count))
		}
	})
}

func placementOf(key []byte, partition int32, count int) placement {
	h := fnv.New64a()
	h.Write(key)
	return placement{Key: h.Sum64(), Partition: partition, Matches: matching(key, partition, count)}
}

var errEnough = errors.New("enough records")

// NoteBatch notes the first keys of a valid batch.
func (svc *KeyCheck) NoteBatch(p *Partition, w KeyWriter, batch []byte) {
	records := 0
	_ = record.Each(batch, decompressedBytesMax, func(r record.Record) error { // a larger batch is left out
		records++
		if noted := svc.Note(p, w, r.Key); !noted || records == recordsPerBatch {
			return errEnough
		}
		return nil
	})
	if record.IsCompressed(batch) {
		svc.withBudget(p.Queue, w, func(n *notes, writer int) { n.spent[writer] += len(batch)/bytesPerRecord + 1 })
	}
}

// take returns the writers that have sent keys, and renews all budgets.
func (n *notes) take() (count int, writers []writerSample) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, w := range n.writers {
		if len(w.Keys) > 0 {
			w.ClientID, w.Software = storable(w.ClientID), storable(w.Software)
			writers = append(writers, w)
		}
	}
	n.writers, n.spent = nil, nil
	return n.count, writers
}

// storable replaces the bytes that jsonb refuses.
func storable(text string) string {
	return strings.ReplaceAll(strings.ToValidUTF8(text, "\uFFFD"), "\x00", "\uFFFD")
}
