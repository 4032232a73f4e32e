// Package sharesession tracks share sessions (KIP-932): the partitions that a member fetches
// over one connection, and the order of its requests.
//
// Create one [Budget] per broker and one [Set] per connection. Call [Set.Advance] for each
// request, and [Set.Close] to end a session. Sessions belong to their connection, because
// behind a shared address one member can have several connections to the same broker.
package sharesession

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"

	"github.com/google/uuid"

	"queenmq/kafkawire/internal/fairshare"
	"queenmq/queen/queentype"
)

// The session epochs with which a request opens and closes a session.
const (
	EpochOpen  int32 = 0
	EpochClose int32 = -1
)

// The errors of Set.Advance.
var (
	ErrNotFound = errors.New("this connection has no share session for the member; open one with epoch 0")
	ErrEpoch    = errors.New("invalid share session epoch")
	ErrLimit    = errors.New("share session limit reached")
)

// Limits per connection, so that one connection cannot use up the Budget.
const (
	connectionSessionsMax   = 100
	connectionPartitionsMax = 50_000
)

// Budget limits the sessions of a broker and their partitions, and shares both fairly among users.
type Budget struct {
	mu                   sync.Mutex
	sessions, partitions *fairshare.Counter
}

// NewBudget returns a budget with the given limits.
func NewBudget(sessions, partitions int) *Budget {
	return &Budget{sessions: fairshare.New(sessions), partitions: fairshare.New(partitions)}
}

// take reserves both amounts or neither. Negative amounts are returned to the budget.
func (b *Budget) take(user string, sessions, partitions int) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.sessions.Fits(user, sessions) || !b.partitions.Fits(user, partitions) {
		return false
	}
	b.sessions.Add(user, sessions)
	b.partitions.Add(user, partitions)
	return true
}

// Session is the share session of one member.
type Session struct {
	Consumer queentype.ShareConsumer
	// Fetching lists the partitions to acquire records from.
	Fetching []queentype.PartitionRef

	user       string
	nextEpoch  int32
	partitions map[queentype.PartitionRef]usage
}

// usage says why a session remembers a partition.
type usage struct{ fetching, acquired bool }

// Acquired notes that the session may hold locks in one of its Fetching partitions. Close then
// returns the partition even if the client has stopped fetching it.
func (s *Session) Acquired(p queentype.PartitionRef) { s.partitions[p] = usage{true, true} }

// Set holds the sessions of one connection. It is not safe for concurrent use.
type Set struct {
	Budget *Budget

	sessions   []*Session
	partitions int
}

// Request is the part of ShareFetch or ShareAcknowledge that concerns the session.
type Request struct {
	User          string
	Group, Member string
	Epoch         int32
	Add, Forget   []queentype.PartitionRef
}

// Advance checks the epoch of a request and updates its session. An error changes nothing. A
// reopened session fetches only the added partitions, but keeps its locks. After EpochClose,
// the caller must Close the session.
func (set *Set) Advance(r Request) (*Session, error) {
	i := slices.IndexFunc(set.sessions, func(s *Session) bool { return s.Consumer.Group == r.Group && s.Consumer.Member == r.Member })
	var s *Session
	switch {
	case i >= 0:
		s = set.sessions[i]
	case r.Epoch == EpochOpen:
		s = &Session{user: r.User, Consumer: queentype.ShareConsumer{Group: r.Group, Member: r.Member, Session: uuid.New()}}
	default:
		return nil, ErrNotFound
	}
	switch {
	case r.Epoch == EpochClose:
		return s, nil
	case r.Epoch != EpochOpen && r.Epoch != s.nextEpoch:
		return nil, fmt.Errorf("%w: got %d, expected %d", ErrEpoch, r.Epoch, s.nextEpoch)
	case r.Epoch == EpochOpen || len(r.Forget) > 0 || slices.ContainsFunc(r.Add, func(p queentype.PartitionRef) bool { return !s.partitions[p].fetching }):
		if err := set.store(s, i < 0, s.updated(r)); err != nil {
			return nil, err
		}
	}
	s.nextEpoch = r.Epoch%math.MaxInt32 + 1
	return s, nil
}

// updated returns the session's partitions after r.
func (s *Session) updated(r Request) map[queentype.PartitionRef]usage {
	next := make(map[queentype.PartitionRef]usage, len(s.partitions))
	for p, u := range s.partitions {
		if r.Epoch != EpochOpen || u.acquired {
			next[p] = usage{u.fetching && r.Epoch != EpochOpen, u.acquired}
		}
	}
	for _, p := range r.Add {
		next[p] = usage{true, next[p].acquired}
	}
	for _, p := range r.Forget {
		if next[p].acquired {
			next[p] = usage{acquired: true}
		} else {
			delete(next, p)
		}
	}
	return maps.Collect(maps.All(next)) // a map keeps the memory of deleted entries
}

// store replaces the partitions of s if the limits allow it.
func (set *Set) store(s *Session, isNew bool, partitions map[queentype.PartitionRef]usage) error {
	sessions, growth := set.sessions, len(partitions)-len(s.partitions)
	if isNew {
		sessions = append(sessions, s)
	}
	if len(sessions) > connectionSessionsMax || set.partitions+growth > connectionPartitionsMax {
		return fmt.Errorf("%w: a connection may have %d sessions and %d partitions; use more consumers", ErrLimit, connectionSessionsMax, connectionPartitionsMax)
	}
	taken := set.Budget.take(s.user, len(sessions)-len(set.sessions), growth)
	if !taken {
		return fmt.Errorf("%w for this user on this broker; close other consumers or add a broker", ErrLimit)
	}
	set.sessions, set.partitions = sessions, set.partitions+growth
	s.partitions, s.Fetching = partitions, nil
	for p, u := range partitions {
		if u.fetching {
			s.Fetching = append(s.Fetching, p)
		}
	}
	return nil
}

// Sessions returns the open sessions.
func (set *Set) Sessions() []*Session { return slices.Clone(set.sessions) }

// Close ends an open session and returns the partitions in which it may hold locks.
func (set *Set) Close(s *Session) []queentype.PartitionRef {
	set.sessions = slices.DeleteFunc(set.sessions, func(other *Session) bool { return other == s })
	set.partitions -= len(s.partitions)
	set.Budget.take(s.user, -1, -len(s.partitions))
	return slices.Collect(maps.Keys(s.partitions))
}
