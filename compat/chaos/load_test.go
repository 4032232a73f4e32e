//go:build long

package chaos

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"time"
)

// A run alternates between two loads. Faults strike under the full load, where leases are short and
// often expire. A slow machine may then serve nothing in time, so only safety is checked. The checks
// with a deadline run under the light load. Only the cluster test also times its failovers under the full one.

type load int

const (
	fullLoad load = iota
	lightLoad
)

const (
	lightPause = time.Second     // is added to each pause of a writer
	lightLease = 6 * time.Second // replaces shorter leases
	backOffMax = time.Second     // is the most that a slow step adds to a writer's next pause
)

// loadPeriod is a time with one load.
type loadPeriod struct {
	light bool
	ctx   context.Context // ends with the period
	end   context.CancelFunc
}

// lease returns the length of a lease that is short under the full load.
func (p *loadPeriod) lease(short time.Duration) time.Duration {
	if p.light {
		return max(short, lightLease)
	}
	return short
}

// setLoad begins a new period, unless the load is already as wanted. Only the test's goroutine calls it.
func (s *scenario) setLoad(to load) {
	last, light := s.period.Load(), to == lightLoad
	if last != nil && last.light == light {
		return
	}
	next := &loadPeriod{light: light}
	next.ctx, next.end = context.WithCancel(s.ctx)
	s.period.Store(next)
	if last != nil {
		last.end()
	}
}

// raiseLoad makes the load full, and gives the clients time to restart with short leases. A fault
// would otherwise find few requests in flight.
func (s *scenario) raiseLoad() {
	s.setLoad(fullLoad)
	wait(s.ctx, s.random(), 4*lightPause) // at least twice lightPause
}

// lease returns the current length of a lease that is short under the full load.
func (s *scenario) lease(short time.Duration) time.Duration { return s.period.Load().lease(short) }

// leaseParameter is lease as a parameter of a pop.
func (s *scenario) leaseParameter(short time.Duration) string {
	return fmt.Sprintf("&leaseSeconds=%.0f", s.lease(short).Seconds())
}

func (s *scenario) light() bool { return s.period.Load().light }

// inEachPeriod runs a client whose settings depend on the load. The client must return when its period ends.
func (s *scenario) inEachPeriod(name string, client func(*loadPeriod) error) {
	s.clients.Go(func() {
		for s.ctx.Err() == nil {
			p := s.period.Load()
			s.report(name, client(p))
			<-p.ctx.Done()
		}
	})
}

// lighten pauses a writer if the load is light.
func (s *scenario) lighten(r *rand.Rand) {
	if s.light() {
		wait(s.input, r, lightPause)
	}
}

// write repeats a step until the input ends. A step that has begun is finished.
//
// A slow step lengthens the next pause. All workloads together would otherwise overload a small machine,
// until so few requests succeeded that the faults had little to hit.
func (s *scenario) write(pause time.Duration, step func(*rand.Rand) error) {
	s.repeat(s.input, &s.writers, s.slowed(pause), func(r *rand.Rand) error {
		began := time.Now()
		err := step(r)
		wait(s.input, r, min(time.Since(began), backOffMax))
		s.lighten(r)
		return err
	})
}

func (s *scenario) slowed(pause time.Duration) time.Duration {
	return pause * time.Duration(max(1, s.slowdown))
}

// awaitProgress makes the load light. It requires two more units of progress from each workload, since the
// first may have begun earlier.
func (s *scenario) awaitProgress(running []workload) {
	s.setLoad(lightLoad)
	var wg sync.WaitGroup
	began, took := time.Now(), make([]string, len(running))
	for i, w := range running {
		wg.Go(func() {
			limit := cmp.Or(w.resumeWithin, progressTimeout)
			for before, r := w.progress(), s.random(); w.progress() < before+2; {
				if !wait(s.ctx, r, 250*time.Millisecond) || time.Since(began) > limit {
					s.Errorf("%s: stuck for %s without a fault", w.name, limit)
					break
				}
			}
			took[i] = fmt.Sprintf("%s %.1f s", w.name, time.Since(began).Seconds())
		})
	}
	wg.Wait()
	s.events.Info("progress", "after", strings.Join(took, ", "))
}
