//go:build long

package deliverymodel_test

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"
)

// place is an offset of a partition.
type place struct {
	p      *partition
	offset int64
}

func (at place) message() *message { return &at.p.log[at.offset] }
func (at place) String() string    { return fmt.Sprint(at.p.name, "@", at.offset) }

// holder returns the message's transaction while that is open, and otherwise nil.
func (at place) holder() *transaction {
	if txn := at.message().txn; txn != nil && !txn.ended {
		return txn
	}
	return nil
}

func (at place) deleted() bool { return at.offset < at.p.start || at.message().compacted }

// transaction is a Kafka transaction.
type transaction struct {
	began          int // the step
	ended, aborted bool
	// partitions has those that were added to it, with what it has waited for in each.
	partitions map[*partition]*waits
	lost       bool // it has lost a deadlock
}

type waits struct {
	ids     []string       // of all its held batches
	holders []*transaction // of the latest
}

func (m *message) aborted() bool { return m.txn != nil && m.txn.aborted }

func (q *queue) window() time.Duration {
	return time.Duration(q.options.DedupWindowSeconds) * time.Second
}

// wide reports whether queue scope is in effect.
func (q *queue) wide() bool { return q.options.DedupQueueWide && q.window() > 0 }

// add stores a message at the end of a partition.
func (q *queue) add(p *partition, m message) place {
	at := place{p, int64(len(p.log))}
	p.log = append(p.log, m)
	if q.wide() && m.id != "" {
		q.shared[m.id] = at
	}
	return at
}

// copiesOf returns the messages by which a partition knows an id, oldest first.
func (p *partition) copiesOf(id string) (all []place) {
	for o := p.idsFrom; o < int64(len(p.log)); o++ {
		if m := &p.log[o]; m.id == id && !m.aborted() {
			all = append(all, place{p, o})
		}
	}
	return all
}

// finished reports whether a message has released its id under dedupUntil=completed.
func (q *queue) finished(at place) bool {
	if at.offset >= at.p.start && q.awaitsWorker() {
		return false
	}
	if len(q.groups) == 0 {
		return at.offset < at.p.start
	}
	return !slices.ContainsFunc(sorted(q.groups), func(g *group) bool { return q.unfinishedIn(g, at) && !q.completed(g.name, at) })
}

// uniqueJobs reports whether a replay must not give a group a second unfinished job of an id.
func (q *queue) uniqueJobs() bool { return q.options.DedupUntilCompleted && q.window() > 0 }

// replayConflicts reports whether a group has another unfinished job for the id of a dead letter.
func (q *queue) replayConflicts(g *group, dead place) bool {
	id := dead.message().id
	others := dead.p.copiesOf(id)
	if at, ok := q.sharedOriginal(id); ok {
		others = append(others, at)
	}
	for at, replayed := range g.replays {
		if replayed == id && (at.p == dead.p || q.wide()) {
			others = append(others, at)
		}
	}
	return slices.ContainsFunc(others, func(at place) bool { return at != dead && q.unfinishedIn(g, at) })
}

// replayed reports whether a message is known to have been replayed to a group.
func (q *queue) replayed(at place) bool {
	return slices.ContainsFunc(sorted(q.groups), func(g *group) bool { return g.replays[at] == at.message().id })
}

// noteReplay records that a job was replayed to a group. The id's finished replays are forgotten.
func (q *queue) noteReplay(g *group, at place) {
	if !q.uniqueJobs() {
		return
	}
	id := at.message().id
	for _, other := range q.groups {
		maps.DeleteFunc(other.replays, func(earlier place, of string) bool {
			return of == id && (earlier.p == at.p || q.wide()) && !q.unfinishedIn(other, earlier)
		})
	}
	if g.replays == nil {
		g.replays = map[place]string{}
	}
	g.replays[at] = id
	if _, ok := q.shared[id]; !ok && q.wide() {
		q.shared[id] = at
	}
}

// counts reports whether a message keeps its id from being stored again.
func (q *queue) counts(at place) bool {
	if m := at.message(); m.age >= q.window() || m.aborted() || at.offset < at.p.idsFrom {
		return false
	}
	return !q.options.DedupUntilCompleted || at.holder() != nil || !q.finished(at)
}

// ownOriginals returns the copies of an id that count in their own partition.
func (q *queue) ownOriginals(p *partition, id string) []place {
	copies := p.copiesOf(id)
	if q.options.DedupUntilCompleted && len(copies) > 0 {
		latest := copies[len(copies)-1]
		copies = slices.DeleteFunc(copies, func(at place) bool { return at != latest && !q.replayed(at) })
	}
	return slices.DeleteFunc(copies, func(at place) bool { return !q.counts(at) })
}

// sharedOriginals returns the copies of an id that count in all partitions.
func (q *queue) sharedOriginals(id string) []place {
	latest, ok := q.shared[id]
	if !ok || !q.wide() {
		return nil
	}
	all := []place{latest}
	for _, p := range sorted(q.partitions) {
		all = append(all, slices.DeleteFunc(p.copiesOf(id), func(at place) bool { return !q.replayed(at) })...)
	}
	return slices.DeleteFunc(all, func(at place) bool { return !q.counts(at) })
}

// sharedOriginal returns the one of them that a duplicate names.
func (q *queue) sharedOriginal(id string) (place, bool) {
	all := q.sharedOriginals(id)
	if len(all) == 0 {
		return place{}, false
	}
	return slices.MinFunc(all, func(a, b place) int { return cmp.Or(cmp.Compare(a.offset, b.offset), cmp.Compare(a.p.id, b.p.id)) }), true
}

// originals returns the messages that keep an id out of a partition, which is nil if it does not exist yet.
// The first decides: a committed one before an open one, then one in that partition, then the oldest.
func (q *queue) originals(p *partition, id string) (all []place) {
	if p != nil {
		all = q.ownOriginals(p, id)
	}
	if at, ok := q.sharedOriginal(id); ok {
		all = append(all, at)
	}
	rank := func(at place) (n int) {
		if at.holder() != nil {
			n += 2
		}
		if at.p != p {
			n++
		}
		return n
	}
	slices.SortFunc(all, func(a, b place) int { return cmp.Or(rank(a)-rank(b), cmp.Compare(a.offset, b.offset)) })
	return all
}

// holders returns the transactions for which a write of an id must wait. The write belongs to txn, which may be
// nil. A transaction also leaves a free id to the older ones that have waited for it.
func (q *queue) holders(p *partition, id string, txn *transaction, open []*transaction) (all []*transaction) {
	if originals := q.originals(p, id); len(originals) > 0 {
		if holder := originals[0].holder(); holder != nil && holder != txn {
			return []*transaction{holder}
		}
		return nil
	}
	for _, older := range open {
		for in, w := range older.partitions {
			if txn != nil && older.began < txn.began && (in == p || q.wide()) && slices.Contains(w.ids, id) {
				all = append(all, older)
			}
		}
	}
	return all
}

// deadlocked reports whether waiting for holders makes the transaction the youngest in a cycle.
func (txn *transaction) deadlocked(holders []*transaction) bool {
	reached := slices.Clone(holders)
	for i := 0; i < len(reached); i++ {
		if other := reached[i]; !other.ended && other.began < txn.began && slices.Index(reached, other) == i {
			for _, w := range other.partitions {
				reached = append(reached, w.holders...)
			}
		}
	}
	return slices.Contains(reached, txn)
}

// lastStable returns the first offset of an open transaction, or the end of the log.
func (p *partition) lastStable() int64 {
	for o := range int64(len(p.log)) {
		if (place{p, o}).holder() != nil {
			return max(o, p.start)
		}
	}
	return int64(len(p.log))
}

// readable returns the offsets of the messages that a consumer can get.
func (p *partition) readable() (offsets []int64) {
	for o, end := p.start, p.lastStable(); o < end; o++ {
		if m := &p.log[o]; m.value != "" && !m.aborted() && !m.compacted {
			offsets = append(offsets, o)
		}
	}
	return offsets
}

// match is the part of queentype.IDMatch that the model predicts.
type match struct {
	At                                             string
	Stored, InTransaction, Deduplicated, QueueWide bool
}

// find returns every copy of an id. A partition lists an unfinished replay or else its latest copy, and then the others, newest first.
func (q *queue) find(id string) (matches []match) {
	shared, everywhere := q.sharedOriginal(id)
	for _, p := range sorted(q.partitions) {
		copies := p.copiesOf(id)
		slices.Reverse(copies)
		if i := slices.IndexFunc(copies, func(at place) bool { return q.options.DedupUntilCompleted && q.replayed(at) && !q.finished(at) }); i > 0 {
			copies = slices.Concat(copies[i:i+1], copies[:i], copies[i+1:])
		}
		counts := len(copies) > 0 && q.counts(copies[0])
		for _, o := range slices.Backward(p.readable()) {
			if o < p.idsFrom && p.log[o].id == id {
				copies = append(copies, place{p, o})
			}
		}
		for _, at := range copies {
			open := at.holder() != nil
			matches = append(matches, match{at.String(), !open && !at.deleted(), open, counts, counts && everywhere && shared.p == p})
		}
	}
	return matches
}
