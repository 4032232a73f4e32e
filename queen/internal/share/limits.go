package share

import (
	"math"
	"sync"
	"time"

	"queenmq/queen/queentype"
	"queenmq/store"
)

// PostgreSQL enforces a queue's limits; the page of the schema's subject limits has the design. This file has what a
// broker remembers about them, so that it proposes no records that would be refused.

// rateRetry is how long a group's other fetches leave the next start under maxRate to the one that tries it.
const rateRetry = 20 * time.Millisecond

// rateGate holds when a group's maxRate allows its next job, as the state of any partition last showed.
type rateGate struct {
	mu        sync.Mutex
	requested time.Time // when that state was requested
	opensAt   time.Time // zero if the rate was not reached
	nextFetch time.Time // no other fetch tries before this time
}

func (g *rateGate) observe(s *snapshot) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if s.requested.Before(g.requested) {
		return
	}
	g.requested, g.opensAt = s.requested, time.Time{}
	if until := s.Limits.QueueUntil; !until.IsZero() {
		g.opensAt, g.nextFetch = time.Now().Add(s.until(until)), time.Time{}
	}
}

// wait returns the time until the rate allows a job. reached stays true after that time, until a state says otherwise.
func (g *rateGate) wait() (left time.Duration, reached bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return max(time.Until(g.opensAt), 0), !g.opensAt.IsZero()
}

// admit returns 0 if a fetch may try to acquire records, and otherwise how long it should wait. While the rate is
// reached it admits one fetch at a time, so that waiting costs PostgreSQL the same for any number of consumers.
func (g *rateGate) admit() (wait time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.opensAt.IsZero() {
		return 0
	}
	wait = max(time.Until(g.opensAt), time.Until(g.nextFetch), 0)
	if wait == 0 {
		g.nextFetch = time.Now().Add(rateRetry)
	}
	return wait
}

// partitionWait returns the time until the partition's own limit ends, or 0 if none is reached.
func (s *snapshot) partitionWait() time.Duration {
	if s.Limits.Partition == "" {
		return 0
	}
	return max(s.until(s.Limits.PartitionUntil), 0)
}

// limitWait returns the limit that keeps the group from a partition, judging from memory, and how long it lasts.
// The wait is 0 if there is none.
func (p *partition) limitWait() (queentype.Limit, time.Duration) {
	_, s := p.view()
	if wait := s.partitionWait(); wait > 0 {
		return queentype.Limit(s.Limits.Partition), wait
	}
	wait, _ := p.group.rate.wait()
	return queentype.LimitRate, wait
}

// grantMax estimates how many records a partition's own limits leave to a call. It is at least 1, so that PostgreSQL decides.
func grantMax(options *queentype.QueueOptions, s *snapshot, call *store.ShareCall) int {
	most := math.MaxInt
	if options.MaxLeasedPerPartition > 0 {
		leased := s.Unfinished
		for _, r := range s.Available {
			leased -= r[1] - r[0] + 1
		}
		for _, a := range call.Done {
			leased -= a.Last - a.First + 1
		}
		for i := range call.Acks {
			for _, r := range call.Acks[i].Ranges {
				leased -= min(r[1]-r[0], s.Unfinished) + 1
			}
		}
		most = options.MaxLeasedPerPartition - int(max(leased, 0))
	}
	if options.MaxRatePerPartition != "" {
		rate, _ := queentype.ParseRate(options.MaxRatePerPartition) // it was validated
		most = min(most, rate.Burst())
	}
	return max(most, 1)
}

// mayHaveReachedLimit reports whether an applied write has used all that grantMax allowed. The fast path does not tell.
func (w *write) mayHaveReachedLimit() bool {
	granted := 0
	for _, grants := range w.result.Grants {
		for _, g := range grants {
			granted += int(g.Last - g.First + 1)
		}
	}
	return granted >= w.grantMax
}

// CountWait counts that a group had jobs to start, and had to wait for a limit.
func (svc *RecordLocks) CountWait(limit queentype.Limit) { svc.metrics.limitWaits[limit].Inc() }
