package fetchsession

import (
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
)

// Special session ids and epochs. See the package comment.
const (
	sessionNone  int32 = 0
	EpochInitial int32 = 0
	epochFinal   int32 = -1
)

// sessionIdleMin is how long a session must be unused before it can be evicted.
const sessionIdleMin = 2 * time.Minute

// Cache holds the fetch sessions of a broker. A session is not tied to a connection. Cache
// is safe for concurrent use.
type Cache struct {
	// NewID generates session ids. Tests may replace it before the first request.
	NewID func() int32

	sessionsMax   int
	partitionsMax int

	mu         sync.Mutex
	byID       map[int32]*session
	partitions int // over all sessions
}

// NewCache returns a cache limited in its sessions and in their total number of partitions.
func NewCache(sessionsMax, partitionsMax int) *Cache {
	return &Cache{
		sessionsMax: sessionsMax, partitionsMax: partitionsMax,
		byID:  make(map[int32]*session),
		NewID: func() int32 { return rand.Int32N(math.MaxInt32-1) + 1 },
	}
}

// Len returns the number of sessions.
func (s *Cache) Len() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.byID)
}

// Partitions returns the number of partitions counted against the limit.
func (s *Cache) Partitions() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.partitions
}

// session is the fetch state of one consumer. It is guarded by Cache.mu.
type session struct {
	id           int32
	epoch        int32 // expected next
	usesTopicIDs bool  // created by Fetch v13 or later
	lastUsed     time.Time
	parts        []*sessionPartition // in the order in which they are served
	lookup       map[Key]*sessionPartition

	// stop cancels the request in flight, and is nil if there is none. While it is set, the
	// partitions count against the limit even if the session was removed.
	stop context.CancelCauseFunc
}

// ErrClosed cancels a waiting Fetch whose session was closed or replaced.
var ErrClosed = errors.New("the fetch session was closed or replaced")

// sessionPartition is a partition of a session, with the offsets last sent to the client.
type sessionPartition struct {
	request       Partition
	highWatermark int64
	logStart      int64
	forgotten     bool
}

// Plan is the session state of one Fetch in flight. Partitions lists the partitions to read.
type Plan struct {
	cache        *Cache
	Partitions   []Partition
	create       bool
	usesTopicIDs bool
	session      *session            // nil for a full fetch
	parts        []*sessionPartition // parallel to Partitions in an incremental fetch
}

// Begin applies a request to its session. It returns either a top-level error code or a
// plan, which the caller must End. stop is called with ErrClosed if another request closes
// the session first.
func (s *Cache) Begin(req *kmsg.FetchRequest, now time.Time, stop context.CancelCauseFunc) (*Plan, int16) {
	s.mu.Lock()
	defer s.mu.Unlock()
	byID := req.Version >= 13
	if req.SessionEpoch == EpochInitial || req.SessionEpoch == epochFinal {
		if old := s.byID[req.SessionID]; old != nil {
			s.remove(old)
		}
		return s.full(req, byID, req.SessionEpoch == EpochInitial), errcode.None
	}
	ses := s.byID[req.SessionID]
	switch {
	case ses == nil:
		return nil, errcode.FetchSessionIDNotFound
	case ses.epoch != req.SessionEpoch || ses.stop != nil:
		return nil, errcode.InvalidFetchSessionEpoch
	case ses.usesTopicIDs != byID:
		return nil, errcode.FetchSessionTopicID
	}
	s.update(ses, req)
	if len(ses.parts) == 0 {
		s.remove(ses)
		return s.full(req, byID, false), errcode.None
	}
	ses.epoch++
	if ses.epoch < 0 { // wrapped
		ses.epoch = 1
	}
	ses.lastUsed, ses.stop = now, stop
	p := &Plan{cache: s, session: ses, parts: append([]*sessionPartition(nil), ses.parts...)}
	p.Partitions = make([]Partition, len(p.parts))
	for i, sp := range p.parts {
		p.Partitions[i] = sp.request
	}
	return p, errcode.None
}

func (s *Cache) full(req *kmsg.FetchRequest, byID, create bool) *Plan {
	p := &Plan{cache: s, create: create && req.Version >= 7, usesTopicIDs: byID}
	for i := range req.Topics {
		t := &req.Topics[i]
		for j := range t.Partitions {
			p.Partitions = append(p.Partitions, partitionOf(t, &t.Partitions[j]))
		}
	}
	return p
}

// update applies the added, changed and forgotten partitions of a request. If that exceeds
// the partition limit, Finish removes the session.
func (s *Cache) update(ses *session, req *kmsg.FetchRequest) {
	for i := range req.Topics {
		t := &req.Topics[i]
		for j := range t.Partitions {
			a := partitionOf(t, &t.Partitions[j])
			if sp := ses.lookup[a.Key]; sp != nil {
				sp.request = a
				continue
			}
			s.add(ses, a, -1, -1)
		}
	}
	gone := false
	for _, t := range req.ForgottenTopics {
		for _, number := range t.Partitions {
			key := Key{Topic: t.Topic, TopicID: t.TopicID, Number: number}
			if sp := ses.lookup[key]; sp != nil {
				sp.forgotten, gone = true, true
				delete(ses.lookup, key)
				s.partitions--
			}
		}
	}
	if gone {
		kept := ses.parts[:0]
		for _, sp := range ses.parts {
			if !sp.forgotten {
				kept = append(kept, sp)
			}
		}
		clear(ses.parts[len(kept):])
		ses.parts = kept
	}
}

func (s *Cache) add(ses *session, a Partition, highWatermark, logStart int64) {
	if old := ses.lookup[a.Key]; old != nil {
		old.request, old.highWatermark, old.logStart = a, highWatermark, logStart
		return
	}
	sp := &sessionPartition{request: a, highWatermark: highWatermark, logStart: logStart}
	ses.parts = append(ses.parts, sp)
	ses.lookup[a.Key] = sp
	s.partitions++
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
		p.cache.partitions -= len(p.session.parts)
	}
}

// Finish takes one result per partition of the plan. It returns the session id for the
// response and which results to include.
func (p *Plan) Finish(results []Result, now time.Time) (sessionID int32, include []bool) {
	p.cache.mu.Lock()
	defer p.cache.mu.Unlock()
	include = make([]bool, len(results))
	if p.session == nil {
		for i := range include {
			include[i] = true
		}
		if p.create {
			sessionID = p.cache.create(p.Partitions, results, p.usesTopicIDs, now)
		}
		return sessionID, include
	}
	withRecords := make(map[*sessionPartition]bool) // partitions that returned records
	for i, a := range results {
		sp := p.parts[i]
		include[i] = len(a.Batches) > 0 || a.Code != errcode.None || a.Diverging != nil ||
			a.HighWatermark != sp.highWatermark || a.LogStart != sp.logStart
		sp.highWatermark, sp.logStart = a.HighWatermark, a.LogStart
		if a.Code != errcode.None {
			sp.highWatermark = -1 // so that the recovery is reported too
		}
		if len(a.Batches) > 0 {
			withRecords[sp] = true
		}
	}
	p.session.rotate(withRecords)
	if p.cache.partitions > p.cache.partitionsMax {
		p.cache.remove(p.session)
	}
	return p.session.id, include
}

// rotate moves partitions to the end of the read order, so that a partition with a backlog
// cannot starve the others.
func (ses *session) rotate(last map[*sessionPartition]bool) {
	if len(last) == 0 || len(last) == len(ses.parts) {
		return
	}
	front := make([]*sessionPartition, 0, len(ses.parts))
	var back []*sessionPartition
	for _, sp := range ses.parts {
		if last[sp] {
			back = append(back, sp)
		} else {
			front = append(front, sp)
		}
	}
	ses.parts = append(front, back...)
}

// create stores a new session, evicting idle ones if necessary. It returns sessionNone if
// the session does not fit.
func (s *Cache) create(parts []Partition, results []Result, byID bool, now time.Time) int32 {
	if len(parts) == 0 || len(parts) > s.partitionsMax {
		return sessionNone
	}
	for len(s.byID) >= s.sessionsMax || s.partitions+len(parts) > s.partitionsMax {
		evicted := s.evict(now)
		if !evicted {
			return sessionNone
		}
	}
	ses := &session{epoch: 1, usesTopicIDs: byID, lastUsed: now, lookup: make(map[Key]*sessionPartition, len(parts))}
	for ses.id == sessionNone || s.byID[ses.id] != nil {
		ses.id = s.NewID()
	}
	for i, a := range parts {
		highWatermark := results[i].HighWatermark
		if results[i].Code != errcode.None {
			highWatermark = -1
		}
		s.add(ses, a, highWatermark, results[i].LogStart)
	}
	s.byID[ses.id] = ses
	return ses.id
}

// evict removes the least recently used session if it is idle, and reports whether it did.
func (s *Cache) evict(now time.Time) bool {
	var oldest *session
	for _, ses := range s.byID {
		if ses.stop != nil {
			continue // in use
		}
		if oldest == nil || ses.lastUsed.Before(oldest.lastUsed) {
			oldest = ses
		}
	}
	if oldest == nil || now.Sub(oldest.lastUsed) < sessionIdleMin {
		return false
	}
	s.remove(oldest)
	return true
}

func (s *Cache) remove(ses *session) {
	if s.byID[ses.id] != ses {
		return
	}
	delete(s.byID, ses.id)
	if ses.stop != nil {
		ses.stop(ErrClosed)
		return // Plan.End subtracts the partitions
	}
	s.partitions -= len(ses.parts)
}
