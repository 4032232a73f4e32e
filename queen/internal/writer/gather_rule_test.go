package writer

import (
	"math/rand/v2"
	"testing"
	"time"
)

// gatherModel runs one partition on a simulated clock.
type gatherModel struct {
	rule       gatherRule
	now        time.Time
	arrivals   []time.Time // of future batches, ascending
	waiting    int
	never      bool // no flush waits
	commit     time.Duration
	batchBytes int
	refill     time.Duration // the client's time to send a batch after a response; 0 if it is paced
}

// pipelined models a client with a limit on its batches in flight.
func pipelined(inFlight int, commit, refill time.Duration) *gatherModel {
	m := &gatherModel{commit: commit, refill: refill, batchBytes: 16 << 10}
	m.send(inFlight, func() time.Duration { return refill })
	return m
}

func (m *gatherModel) send(n int, gap func() time.Duration) {
	at := m.now
	if len(m.arrivals) > 0 {
		at = m.arrivals[len(m.arrivals)-1]
	}
	for range n {
		at = at.Add(gap())
		m.arrivals = append(m.arrivals, at)
	}
}

func (m *gatherModel) advance(d time.Duration) {
	m.now = m.now.Add(d)
	for len(m.arrivals) > 0 && !m.arrivals[0].After(m.now) {
		m.rule.arrived(m.arrivals[0])
		m.arrivals, m.waiting = m.arrivals[1:], m.waiting+1
	}
}

// run returns how many batches the commits carried, and how many of the commits were held back.
func (m *gatherModel) run(commits int) (batches, held int) {
	for range commits {
		if m.waiting == 0 {
			m.advance(m.arrivals[0].Sub(m.now))
		}
		if m.rule.wait(m.now) > 0 {
			held++
		}
		for m.rule.wait(m.now) > 0 {
			m.advance(10 * time.Microsecond)
		}
		n := m.waiting
		batches, m.waiting = batches+n, 0
		took := m.commit + time.Duration(n*m.batchBytes)*gatherByteTime
		m.advance(took)
		m.rule.committed(m.now, commitSample{took: took, callBytes: n * m.batchBytes, acknowledged: n, waiting: m.waiting, fits: !m.never})
		if m.refill > 0 {
			m.send(n, func() time.Duration { return m.refill })
		}
	}
	return batches, held
}

func TestFlushesGatherOnlyWhereItPays(t *testing.T) {
	t.Parallel()
	const slow, fast, quick = 4 * time.Millisecond, gatherCommitMin / 2, 50 * time.Microsecond
	large := pipelined(5, fast, quick)
	large.batchBytes = 200 << 10
	for name, c := range map[string]struct {
		model         *gatherModel
		batches, held int // in 100 commits
	}{
		"five in flight":      {pipelined(5, slow, quick), 500, 100},
		"a distant database":  {pipelined(5, time.Second, quick), 500, 100},
		"a nearby database":   {pipelined(5, fast, quick), 250, 0},
		"slow only from size": {large, 250, 0},
		"one at a time":       {pipelined(1, slow, quick), 100, 0},
		"a slow client":       {pipelined(5, slow, 2*slow), 100, 0},
	} {
		c.model.run(30)
		batches, held := c.model.run(100)
		if batches != c.batches || held != c.held {
			t.Errorf("%s: %d batches and %d waits, want %d and %d", name, batches, held, c.batches, c.held)
		}
	}
}

func TestGatheringSlowsNoPipelinedClient(t *testing.T) {
	t.Parallel()
	const commit = 4 * time.Millisecond
	for _, inFlight := range []int{2, 3, 4, 5, 8, 20} {
		for refill := commit / 100; refill < commit; refill += refill / 10 {
			rate := func(never bool) float64 {
				m := pipelined(inFlight, commit, refill)
				m.never = never
				batches, _ := m.run(300)
				return float64(batches) / m.now.Sub(time.Time{}).Seconds()
			}
			if ratio := rate(false) / rate(true); ratio < 0.97 {
				t.Errorf("%d in flight, %v for each: %.2f of the rate without waits", inFlight, refill, ratio)
			}
		}
	}
}

func TestPacedTrafficDoesNotGather(t *testing.T) {
	t.Parallel()
	const commit, commits = 4 * time.Millisecond, 1000
	r := rand.New(rand.NewPCG(1, 2))
	for gap := commit / 20; gap < 3*commit; gap += gap / 20 {
		for name, next := range map[string]func() time.Duration{
			"even":   func() time.Duration { return gap },
			"random": func() time.Duration { return time.Duration(r.ExpFloat64() * float64(gap)) },
		} {
			m := &gatherModel{commit: commit}
			m.send(commits*int(2+commit/gap), next)
			_, held := m.run(commits)
			if held > 0 {
				t.Errorf("%s gaps of %v: %d waits", name, gap, held)
			}
		}
	}
}

func TestGatheringStopsAndResumesWithTheClient(t *testing.T) {
	t.Parallel()
	const quick = 50 * time.Microsecond
	m := pipelined(5, 4*time.Millisecond, quick)
	m.run(1000)
	m.refill = 1500 * time.Microsecond
	m.run(10)
	_, held := m.run(100)
	if held > 0 {
		t.Errorf("%d waits for a client that has been slow for ten commits", held)
	}
	m.refill = quick
	m.run(20)
	batches, _ := m.run(100)
	if batches != 500 {
		t.Errorf("%d batches in 100 commits after it recovered, want 500", batches)
	}
}

func TestGatheringIsBounded(t *testing.T) {
	t.Parallel()
	const usual = 4 * time.Millisecond
	for name, c := range map[string]struct {
		commit commitSample
		want   time.Duration
	}{
		"a usual commit": {commitSample{took: usual, acknowledged: 5, fits: true}, usual * gatherWaitPercent / 100},
		"a stall":        {commitSample{took: time.Minute, acknowledged: 5, fits: true}, gatherWaitMax},
		"a full segment": {commitSample{took: usual, acknowledged: 5}, 0},
	} {
		g, now := gatherRule{commitTime: usual, score: gatherScoreMax}, time.Unix(1, 0)
		g.committed(now, c.commit)
		if got := g.wait(now); got != c.want {
			t.Errorf("%s: waits %v, want %v", name, got, c.want)
		}
	}
}
