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

// ErrClosed cancels a waiting Fetch whose session was closed or replaced.
var ErrClosed = errors.New("the fetch session was closed or replaced")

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
	s.partitions -= len(ses.lookup)
	ses.update(req)
	s.partitions += len(ses.lookup) // if that exceeds the limit, Finish removes the session
	if len(ses.lookup) == 0 {
		s.remove(ses)
		return s.full(req, byID, false), errcode.None
	}
	ses.epoch++
	if ses.epoch < 0 { // wrapped
		ses.epoch = 1
	}
	ses.lastUsed, ses.stop = now, stop
	return &Plan{cache: s, session: ses, Size: len(ses.lookup)}, errcode.None
}

func (s *Cache) full(req *kmsg.FetchRequest, byID, create bool) *Plan {
	p := &Plan{cache: s, create: create && req.Version >= 7, usesTopicIDs: byID}
	for i := range req.Topics {
		p.Size += len(req.Topics[i].Partitions)
	}
	p.Partitions = make([]Partition, 0, p.Size)
	for i := range req.Topics {
		t := &req.Topics[i]
		for j := range t.Partitions {
			p.Partitions = append(p.Partitions, partitionOf(t, &t.Partitions[j]))
		}
	}
	return p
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
		ses.set(a).record(&results[i])
	}
	s.partitions += len(ses.lookup)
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
		return // Plan.End releases it
	}
	s.release(ses)
}

func (s *Cache) release(ses *session) {
	s.partitions -= len(ses.lookup)
	ses.reads.Reset()
}
