//go:build bench

package perf

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"queenmq/compat/internal/harness"
	"queenmq/compat/testkit/poll"
)

// cost holds the measurements of one load.
type cost struct {
	messages   int64
	turns      int // number of requests
	took       time.Duration
	broker, db time.Duration
	p50, p99   time.Duration
}

func (c cost) rate() float64 { return float64(c.messages) / c.took.Seconds() }

// each returns the CPU time per message in microseconds, for broker and database together.
func (c cost) each() float64 {
	return float64((c.broker + c.db).Microseconds()) / float64(max(1, c.messages))
}

// turn makes one request and returns the number of messages in it.
type turn func(ctx context.Context, r *rand.Rand) (messages int, err error)

// load runs clients for the duration span. With pace 0, each client sends its next request as soon
// as it has a response. Otherwise the clients together send pace requests per second.
func (s *site) load(clients int, span time.Duration, pace float64, client func(i int) (turn, error)) cost {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), 5*time.Minute)
	defer cancel()
	turns := make([]turn, clients)
	for i := range turns {
		var err error
		turns[i], err = client(i)
		if err != nil {
			s.t.Fatal(err)
		}
	}
	var c cost
	var messages atomic.Int64
	var mu sync.Mutex
	var took []time.Duration
	var wg sync.WaitGroup
	before := harness.UsedBy(s.t, s.p.PID(), s.dir)
	end := before.At.Add(span)
	for i, next := range turns {
		wg.Go(func() {
			r := rand.New(rand.NewPCG(uint64(i), 7))
			var mine []time.Duration
			due := before.At
			if pace > 0 {
				due = due.Add(time.Duration(float64(i) / pace * float64(time.Second)))
			}
			for first := true; first || time.Now().Before(end); first = false {
				if pace > 0 {
					pause(ctx, time.Until(due))
				} else {
					due = time.Now()
				}
				n, err := next(ctx, r)
				if err != nil {
					s.t.Errorf("client %d: %v", i, err)
					return
				}
				messages.Add(int64(n))
				mine = append(mine, time.Since(due)) // measured from the scheduled send time
				if pace > 0 {
					due = due.Add(time.Duration(float64(clients) / pace * float64(time.Second)))
				}
			}
			mu.Lock()
			defer mu.Unlock()
			took = append(took, mine...)
		})
	}
	wg.Wait()
	after := harness.UsedBy(s.t, s.p.PID(), s.dir)
	if s.t.Failed() {
		s.t.FailNow()
	}
	slices.Sort(took)
	c.messages, c.turns, c.took = messages.Load(), len(took), after.At.Sub(before.At)
	c.broker, c.db = after.Broker-before.Broker, after.Database-before.Database
	c.p50, c.p99 = took[len(took)/2], took[len(took)*99/100]
	return c
}

// pause waits for d or ctx.
func pause(ctx context.Context, d time.Duration) {
	if d <= 0 {
		return
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}

// awaitBlocks waits until the background tasks have visited the blocks with many changed partitions.
// Releases before 0.4.0 have no blocks.
func (s *site) awaitBlocks() {
	if s.number(`SELECT count(to_regclass('queen.block_tasks'))`) == 0 {
		return
	}
	pause(s.t.Context(), time.Second)
	poll.Within(10*time.Minute).Until(s.t, "no block is due", func() bool {
		pause(s.t.Context(), 100*time.Millisecond)
		return s.number(`SELECT count(*) FROM queen.block_tasks WHERE changes > 20 AND task <> 'merge'`) == 0
	})
}

// rest measures the CPU use while no load runs, as a percentage of one core.
func (s *site) rest(step, what string, span time.Duration) {
	s.t.Helper()
	before := harness.UsedBy(s.t, s.p.PID(), s.dir)
	pause(s.t.Context(), span)
	after := harness.UsedBy(s.t, s.p.PID(), s.dir)
	percent := func(d time.Duration) string {
		return fmt.Sprintf("%.1f %%", 100*float64(d)/float64(after.At.Sub(before.At)))
	}
	rss, _ := harness.ResidentMB(s.t, s.p.PID())
	s.table.add(step, what, "", percent(after.Broker-before.Broker), percent(after.Database-before.Database), "", "", strconv.Itoa(rss), "")
}

// note adds a load's row to the table.
func (s *site) note(step, what string, c cost, more string) {
	rss, _ := harness.ResidentMB(s.t, s.p.PID())
	per := func(d time.Duration) string {
		return fmt.Sprintf("%.1f", float64(d.Microseconds())/float64(max(1, c.messages)))
	}
	ms := func(d time.Duration) string { return fmt.Sprintf("%.1f", float64(d.Microseconds())/1000) }
	s.table.add(step, what, fmt.Sprintf("%.0f", c.rate()), per(c.broker), per(c.db), ms(c.p50), ms(c.p99), strconv.Itoa(rss), more)
}

// costGrows is the factor by which the cost per message may exceed that of the first step.
const costGrows = 2

// flat is note for a load whose cost must stay flat. In a full-size run, it fails the test if the
// cost per message grows by more than costGrows.
func (s *site) flat(step, what string, c cost, more string) {
	s.t.Helper()
	s.note(step, what, c, more)
	if s.first == nil {
		return
	}
	was, seen := s.first[what]
	if !seen {
		s.first[what] = c.each()
	} else if c.each() > costGrows*was {
		harness.OverLimit(s.t, "%s: a message of %q takes %.1f µs, at first it was %.1f", step, what, c.each(), was)
	}
}
