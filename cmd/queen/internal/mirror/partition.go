package mirror

import (
	"time"

	"queenmq/cmd/queen/internal/kafkaread"
	"queenmq/queen/api"
)

const (
	// interruptionMin is the shortest time without contact that counts as a pause of a running mirror.
	interruptionMin = time.Minute
	// steadyCopyMax is how long a mirror that never paused may stay behind before it counts as
	// paused. It is Kafka's default of delete.retention.ms.
	steadyCopyMax = 24 * time.Hour
)

// rules holds what a partition must know of its topic's configs and of the flags.
type rules struct {
	compacted          bool
	tombstoneRetention time.Duration // delete.retention.ms
	acceptMissing      bool
}

// partition is the state of one partition's copy. Its methods do no I/O.
//
// The offsets are ordered: stored.End <= queued <= read.Offset.
type partition struct {
	topic  *topic
	at     kafkaread.Partition
	source kafkaread.Extent // the newest known

	stored      api.MirrorPartition // confirmed by Queen
	queued      int64               // the end once the imports in flight are stored
	queuedStart int64               // the log start then
	read        kafkaread.Mark      // the next fetch starts here; no record lies between queued and it
	// generation rises when Queen's log is not where it was expected, which voids the work in flight.
	generation int
	// checked means that the source's log, under the current leader, continues what was read.
	checked bool
	// compared means that the source's log holds the last records of the copy. trusted means that it
	// has done so at some time in this run.
	compared, trusted           bool
	doubts                      int // rises when compared is reset, which voids a comparison in flight
	comparing, comparisonFailed bool
	// anchor is a record of the log that was compared, near read. It is kept unless identified.
	anchor kafkaread.Anchor
	// started means that records which the source deletes from now on should have been copied.
	started bool
	// recheck asks for an import even without news, to notice a failover that lost the log's end.
	recheck bool
	// missed holds the copy until Queen has shown whether another run copied the offsets in time.
	missed error

	adoptedAt   time.Time
	surveyedAt  time.Time // when the source's offsets were last listed
	goal        int64     // the source's stable offset at goalAt
	goalAt      time.Time // zero once the goal is reached
	caughtUpAt  time.Time // this run has all records of this time; zero if it never had
	completeAt  time.Time // like caughtUpAt, of any run, or else the start of the mirror
	attendedAt  time.Time // the last call of attend, or caughtUpAt
	interrupted bool      // the mirror has paused since completeAt

	fetching       bool
	lastImport     chan struct{} // closed when the newest import in flight has ended; nil without one
	turn           uint64        // partitions with a lower turn are fetched first
	notBefore      time.Time     // of the next fetch
	bytesPerOffset int64         // in the last fetch; 0 if unknown
}

// moveTo continues at the end of Queen's log.
func (p *partition) moveTo(log api.MirrorPartition) {
	p.stored, p.queued, p.queuedStart = log, log.End, log.LogStart
	p.read = kafkaread.Mark{Offset: log.End, Epoch: log.SourceEpoch}
	p.started = p.started || log.End > 0
	p.checked, p.caughtUpAt, p.missed = false, time.Time{}, nil
	p.generation++
	p.compared, p.anchor = log.End == 0, kafkaread.Anchor{}
	p.trusted = p.trusted || p.compared
	p.doubts++
}

// identified reports whether the topic id and the leader epoch would reveal another log.
func (p *partition) identified() bool {
	return p.at.TopicID != kafkaread.TopicID{} && p.at.LeaderEpoch >= 0 && p.read.Epoch >= 0
}

// doubt holds the copy until the source's log is known to continue it.
func (p *partition) doubt() {
	p.checked = false
	if !p.identified() && p.read.Offset > 0 {
		p.compared = false
		p.doubts++
	}
}

// needsComparison reports whether the end of the copy must be compared with the source, and stands still.
func (p *partition) needsComparison(now time.Time) bool {
	return !p.compared && !p.comparing && p.checked && p.missed == nil && !p.fetching && p.lastImport == nil && !now.Before(p.notBefore)
}

// trust continues at the end of the copy, after a comparison with a log that starts at start. It
// returns a conflict.
func (p *partition) trust(start int64, anchor kafkaread.Anchor) error {
	p.compared, p.trusted, p.anchor, p.source.Start = true, true, anchor, start
	if p.read.Offset != p.queued {
		p.read = kafkaread.Mark{Offset: p.queued, Epoch: p.stored.SourceEpoch}
	}
	return p.skipDeleted()
}

// follow takes the partition's leader from new metadata.
func (p *partition) follow(at kafkaread.Partition) {
	if at != p.at {
		p.doubt() // first, because a topic id that has just appeared proves nothing
		p.at = at
	}
}

// needsEpoch reports whether survey needs the end of the epoch that was read last.
func (p *partition) needsEpoch() bool {
	return !p.checked && p.read.Epoch >= 0 && p.at.LeaderEpoch >= 0
}

// survey takes the source's offsets, which were requested at now, when the copy had reached read.
// epochEnd is nil unless needsEpoch was true. It returns a conflict.
func (p *partition) survey(now time.Time, read kafkaread.Mark, source kafkaread.Extent, epochEnd *kafkaread.EpochOffset) error {
	switch {
	case source.End < read.Offset:
		return truncated(p.at, read.Offset, source.End)
	case epochEnd == nil || source.Start >= read.Offset:
	case epochEnd.Offset >= 0 && epochEnd.Offset < read.Offset:
		return rewritten(p.at, read.Offset, epochEnd.Offset)
	case epochEnd.Offset >= 0 && epochEnd.Epoch >= 0 && epochEnd.Epoch < read.Epoch, p.at.LeaderEpoch < read.Epoch:
		return rewritten(p.at, read.Offset, read.Offset-1)
	}
	p.checked, p.surveyedAt = true, now
	// A source may lose offsets that were not read yet, which is no conflict.
	p.source.Stable, p.source.End = p.read.Offset, p.read.Offset
	p.learn(source)
	if p.goalAt.IsZero() || p.stored.End >= source.Stable || p.goal > source.Stable {
		p.goal, p.goalAt = source.Stable, now
	}
	p.reachGoal()
	if p.fetching { // the fetch may hold the records that the source has just deleted
		return nil
	}
	return p.skipDeleted()
}

func (p *partition) learn(source kafkaread.Extent) {
	p.source.Start = max(p.source.Start, source.Start)
	p.source.Stable, p.source.End = max(p.source.Stable, source.Stable), max(p.source.End, source.End)
}

// skipDeleted moves the next fetch to the source's log start, unless that loses records.
func (p *partition) skipDeleted() error {
	if p.source.Start <= p.read.Offset {
		return nil
	}
	if p.started && !p.topic.rules.acceptMissing {
		return overtaken(p.at, p.read.Offset, p.source.Start)
	}
	p.read = kafkaread.Mark{Offset: p.source.Start, Epoch: -1}
	return nil
}

func (p *partition) reachGoal() {
	if p.goalAt.IsZero() || p.stored.End < p.goal || p.stored.LogStart < min(p.source.Start, p.goal) {
		return
	}
	p.caughtUpAt, p.completeAt, p.attendedAt, p.goalAt = p.goalAt, p.goalAt, later(p.attendedAt, p.goalAt), time.Time{}
	p.started, p.interrupted = true, false
}

// unread reports whether the source has committed offsets that were not fetched.
func (p *partition) unread() bool { return p.read.Offset < p.source.Stable }

// hasWork reports whether a copier should take the partition.
func (p *partition) hasWork(now time.Time) bool {
	news := p.unread() || p.queued < p.read.Offset || p.queuedStart < p.source.Start || p.recheck
	return news && p.checked && p.missed == nil && !p.fetching && !now.Before(p.notBefore)
}

// lag returns the number of offsets that the source has and Queen lacks.
func (p *partition) lag() int64 { return max(0, p.source.End-max(p.stored.End, p.source.Start)) }

// accept takes the batches of a fetch at p.read.Offset. It returns a conflict.
func (p *partition) accept(now time.Time, b kafkaread.Batches) error {
	if b.First < p.read.Offset && p.source.Start < p.read.Offset { // the copy ended between two batches
		return rewritten(p.at, p.read.Offset, b.First)
	}
	p.attend(now)
	if !p.holdsRecords() { // so no earlier tombstone matters
		p.completeAt, p.interrupted = now, false
	}
	if b.Missing >= 0 && p.mayLackTombstones(now) {
		return tombstonesExpired(p.at, b.Missing, now.Sub(p.completeAt), p.topic.rules.tombstoneRetention)
	}
	p.bytesPerOffset = int64(len(b.Bytes))/(b.Read.Offset-p.read.Offset) + 1
	p.read, p.started = b.Read, true
	return nil
}

// attend notes that a copier is at work on the partition, or on others whose turn comes first.
func (p *partition) attend(now time.Time) {
	p.interrupted, p.attendedAt = p.interrupted || now.Sub(p.attendedAt) > interruptionMin, now
}

func (p *partition) holdsRecords() bool { return p.queued > max(p.queuedStart, p.source.Start) }

// mayLackTombstones reports whether the source may have removed a tombstone for a record that Queen
// holds. A mirror that works without a pause is trusted even if delete.retention.ms is tiny.
func (p *partition) mayLackTombstones(now time.Time) bool {
	r, behind := p.topic.rules, now.Sub(p.completeAt)
	return r.compacted && !r.acceptMissing && p.holdsRecords() && behind > r.tombstoneRetention && (p.interrupted || behind > steadyCopyMax)
}

// nextImport returns the import for the batches that were just accepted, if any. It reports false
// if the import would change nothing.
func (p *partition) nextImport(b kafkaread.Batches) (api.MirrorImport, bool) {
	end := p.read
	switch {
	case !p.unread() || p.source.Start >= p.read.Offset:
	// Queen closes a gap at the end with a marker, so leave the gap to the import that follows.
	case len(b.Bytes) > 0:
		end = b.Kept
	default:
		end = kafkaread.Mark{Offset: max(p.queued, p.source.Start), Epoch: -1}
	}
	item := api.MirrorImport{
		Topic: p.at.Topic, Source: p.topic.source, Partition: p.at.Number, From: p.queued, End: end.Offset,
		EndTimestamp: max(0, end.Timestamp), LogStart: min(p.source.Start, end.Offset), SourceEpoch: end.Epoch, Batches: b.Bytes,
	}
	needed := item.End > item.From || item.LogStart > p.queuedStart || p.recheck
	p.queued, p.queuedStart, p.recheck = item.End, max(p.queuedStart, item.LogStart), false
	return item, needed
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
