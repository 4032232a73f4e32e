package console

import (
	"crypto/rand"
	"crypto/sha256"
	"sync"
	"time"

	"queenmq/queen/access"
)

const (
	sessionLifetime    = 12 * time.Hour
	sessionsMax        = 10_000
	sessionsPerUserMax = 20 // keeps one user from pushing out the sessions of others
)

// sessions holds the logins at this broker. The zero value is ready to use.
type sessions struct {
	mu     sync.Mutex
	byHash map[[sha256.Size]byte]session // guarded by mu
}

type session struct {
	user    access.Identity
	expires time.Time
}

// add returns the token of a new session.
func (s *sessions) add(user access.Identity, now time.Time) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byHash == nil {
		s.byHash = make(map[[sha256.Size]byte]session)
	}
	s.evict(sessionsPerUserMax, func(old session) bool { return old.user.User == user.User })
	s.evict(sessionsMax, func(session) bool { return true })
	token := rand.Text()
	s.byHash[sha256.Sum256([]byte(token))] = session{user, now.Add(sessionLifetime)}
	return token
}

// evict deletes the oldest matching session if their number has reached the limit.
func (s *sessions) evict(limit int, matches func(session) bool) {
	var oldest [sha256.Size]byte
	n := 0
	for hash, old := range s.byHash {
		if !matches(old) {
			continue
		}
		n++
		if n == 1 || old.expires.Before(s.byHash[oldest].expires) {
			oldest = hash
		}
	}
	if n >= limit {
		delete(s.byHash, oldest)
	}
}

func (s *sessions) find(token string, now time.Time) (access.Identity, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	found := s.byHash[sha256.Sum256([]byte(token))]
	return found.user, now.Before(found.expires) && !found.user.Expired(now)
}

func (s *sessions) remove(token string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.byHash, sha256.Sum256([]byte(token)))
}
