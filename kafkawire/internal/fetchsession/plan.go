package fetchsession

import (
	"cmp"
	"slices"
	"time"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/queentype"
)

// Plan is the session state of one Fetch in flight.
type Plan struct {
	// Partitions lists the partitions to read. In an incremental fetch, Select sets it.
	Partitions []Partition
	// Size is the number of partitions that the fetch covers.
	Size int

	cache        *Cache
	create       bool
	usesTopicIDs bool
	session      *session // nil for a full fetch
}

// Select adds the partitions that have changed to p.Partitions, and returns the session for the engine's
// read, or nil. A fetch that will not wait cannot learn of changes, so it reads all partitions.
func (p *Plan) Select(waits bool) *queentype.ReadSession {
	ses := p.session
	if ses == nil {
		return nil
	}
	if !waits {
		ses.reads.Reset()
	}
	changed, all := ses.reads.Changed()
	for _, ref := range changed {
		if sp := ses.lookup[Key{ref.Queue.Name, ref.Queue.TopicID, ref.Number}]; sp != nil {
			ses.activate(sp)
		}
	}
	if all {
		for _, sp := range ses.lookup {
			ses.activate(sp)
		}
	}
	slices.SortFunc(ses.active, func(a, b *sessionPartition) int { return cmp.Compare(a.rank, b.rank) })
	p.Partitions = slices.Grow(p.Partitions[:0], len(ses.active))
	for _, sp := range ses.active {
		p.Partitions = append(p.Partitions, sp.request)
	}
	if !waits {
		return nil
	}
	return &ses.reads
}

// Finish takes one result per element of p.Partitions. It returns the session id for the
// response and which results to include.
func (p *Plan) Finish(results []Result, now time.Time) (sessionID int32, include []bool) {
	p.cache.mu.Lock()
	defer p.cache.mu.Unlock()
	include = make([]bool, len(results))
	ses := p.session
	if ses == nil {
		for i := range include {
			include[i] = true
		}
		if p.create {
			sessionID = p.cache.create(p.Partitions, results, p.usesTopicIDs, now)
		}
		return sessionID, include
	}
	for i, sp := range ses.active {
		a := &results[i]
		hasNews := len(a.Batches) > 0 || a.Code != errcode.None || a.Diverging != nil
		include[i] = hasNews || a.HighWatermark != sp.highWatermark || a.LogStart != sp.logStart
		sp.active = hasNews || a.HighWatermark != sp.request.Offset
		sp.record(a)
		if len(a.Batches) > 0 {
			ses.moveToEnd(sp) // so that a partition with a backlog cannot starve the others
		}
	}
	ses.dropInactive()
	if p.cache.partitions > p.cache.partitionsMax {
		p.cache.remove(ses)
	}
	return ses.id, include
}

// End allows the next request of the session. Call it once, with or without Finish.
func (p *Plan) End() {
	if p.session == nil {
		return
	}
	p.cache.mu.Lock()
	defer p.cache.mu.Unlock()
	p.session.stop = nil
	if p.cache.byID[p.session.id] != p.session { // already removed
		p.cache.release(p.session)
	}
}
