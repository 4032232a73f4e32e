package access

import (
	"slices"
	"sync"
	"time"
)

// Limits on clients that have not logged in yet.
const (
	LoginTimeout     = 10 * time.Second // for the TLS handshake and the login together
	LoginBytesMax    = 64 << 10         // for each request
	PendingLoginsMax = 1000

	failureWindow      = time.Minute
	failureFactorMax   = 50
	failuresKept       = 7 // enough doublings to reach failureFactorMax
	failureNetworksMax = 10_000
)

// failureCounts remembers the recent failed logins of each network.
type failureCounts struct {
	mu    sync.Mutex
	times map[string][]time.Time
}

// add records a failure and returns the factor for its delay, which doubles with each
// earlier failure in the window.
func (f *failureCounts) add(now time.Time, network string) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.times == nil {
		f.times = map[string][]time.Time{}
	}
	recent, known := f.times[network]
	if !known && len(f.times) >= failureNetworksMax {
		for other := range f.times { // evicts at random
			delete(f.times, other)
			break
		}
	}
	recent = slices.DeleteFunc(recent, func(t time.Time) bool { return now.Sub(t) >= failureWindow })
	f.times[network] = append(recent[max(0, len(recent)-failuresKept+1):], now)
	return min(1<<len(recent), failureFactorMax)
}

// BeginLogin registers a connection that has yet to log in. Call done when it has logged in
// or is closed; further calls do nothing. Until then abort, which must not block, may be
// called once: after LoginTimeout, or if more than PendingLoginsMax connections are pending
// and this is the oldest from the address that has the most.
func (s *Service) BeginLogin(host string, abort func()) (done func()) {
	login := &pendingLogin{networkOf(host), abort}
	evicted := s.pending.add(login)
	if evicted != nil {
		evicted.abort()
	}
	timeout := time.AfterFunc(LoginTimeout, func() {
		removed := s.pending.remove(login)
		if removed {
			abort()
		}
	})
	return func() {
		if timeout.Stop() {
			s.pending.remove(login)
		}
	}
}

type pendingLogin struct {
	network string
	abort   func()
}

type pendingLogins struct {
	mu        sync.Mutex
	byNetwork map[string][]*pendingLogin // oldest first
	count     int
}

func (p *pendingLogins) add(login *pendingLogin) (evicted *pendingLogin) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.byNetwork == nil {
		p.byNetwork = map[string][]*pendingLogin{}
	}
	if p.count >= PendingLoginsMax {
		most := 0
		for _, logins := range p.byNetwork {
			if len(logins) > most {
				most, evicted = len(logins), logins[0]
			}
		}
		p.removeLocked(evicted)
	}
	p.byNetwork[login.network] = append(p.byNetwork[login.network], login)
	p.count++
	return evicted
}

func (p *pendingLogins) remove(login *pendingLogin) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.removeLocked(login)
}

func (p *pendingLogins) removeLocked(login *pendingLogin) bool {
	logins := p.byNetwork[login.network]
	i := slices.Index(logins, login)
	if i < 0 {
		return false
	}
	p.count--
	if len(logins) == 1 {
		delete(p.byNetwork, login.network)
	} else {
		p.byNetwork[login.network] = slices.Delete(logins, i, i+1)
	}
	return true
}
