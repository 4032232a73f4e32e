//go:build clients

package clientfaults

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"queenmq/compat/internal/harness"
)

// progressTimeout limits each wait for the clients. It allows for two request timeouts of
// librdkafka, 60 s each, and for a busy machine.
const progressTimeout = 3 * time.Minute

func TestMain(m *testing.M) { harness.RunTests(m) }

func TestStockClientsSurviveFaults(t *testing.T) {
	clients := selected(t, "CLIENTS", clients, clients)
	setups := selected(t, "SETUPS", []setup{direct, balanced, single, apacheKafka}, []setup{direct, balanced})
	faults := selected(t, "FAULTS", faults, faults)
	dir, commands := t.TempDir(), map[string][]string{}
	for _, c := range clients {
		commands[c.name] = c.build(t, dir)
	}
	preloadSlowSync(t)
	var all results
	t.Cleanup(func() { fmt.Print(all.table(clients)) })
	for _, f := range faults {
		for _, setup := range setups {
			t.Run(fmt.Sprintf("%s/%s", setup, f), func(t *testing.T) {
				if setup == apacheKafka && f.queenOnly {
					t.Skip("Apache Kafka has no database")
				}
				if setup == single && !f.slow {
					t.Skip("a single broker runs only with a slow database")
				}
				if setup != apacheKafka { // three JVMs need the whole of a small machine
					t.Parallel()
				}
				s := newScenario(t, setup)
				if f.slow {
					s.interval = stallInterval
				}
				for _, c := range clients {
					if f.slow || !c.noAcks {
						s.programs = append(s.programs, s.startProgram(c, commands[c.name], s.newWorkload(c.name)))
					}
					if f.late && !c.noAcks {
						s.late = append(s.late, s.prepareLateConsumer(c, commands[c.name]))
					}
				}
				s.run(f)
				s.judgeLateConsumers()
				s.judge(&all)
			})
		}
	}
}

// selected returns the items that an environment variable names, separated by spaces.
func selected[T fmt.Stringer](t *testing.T, variable string, all, byDefault []T) (items []T) {
	for name := range strings.FieldsSeq(os.Getenv(variable)) {
		i := slices.IndexFunc(all, func(item T) bool { return item.String() == name })
		if i < 0 {
			t.Fatalf("%s names %q: choose from %v", variable, name, all)
		}
		items = append(items, all[i])
	}
	if items == nil {
		return byDefault
	}
	return items
}

// scenario is one fault on a new cluster.
type scenario struct {
	*testing.T
	began      time.Time
	logDir     string
	interval   time.Duration // between two records of a partition
	bootstrap  []string
	nodes      []*node
	database   *database // nil with Apache Kafka
	programs   []*program
	late       []*lateConsumer
	faultBegan atomic.Pointer[time.Duration]
	idle       atomic.Bool // the producers get no records
}

func newScenario(t *testing.T, setup setup) *scenario {
	dir, err := os.MkdirTemp("", "client-faults-")
	must(t, err)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log("the output of the brokers and clients is in", dir)
			return
		}
		must(t, os.RemoveAll(dir))
	})
	s := &scenario{T: t, began: time.Now(), logDir: dir, interval: sendInterval}
	if setup == apacheKafka {
		s.startKafka()
	} else {
		s.startQueen(setup)
	}
	return s
}

func (s *scenario) now() time.Duration { return time.Since(s.began) }

func (s *scenario) logFile(name string) *os.File {
	f, err := os.Create(filepath.Join(s.logDir, name+".log"))
	must(s.T, err)
	s.Cleanup(func() { _ = f.Close() })
	return f
}

func (s *scenario) run(f fault) {
	if f.prepare != nil {
		f.prepare(s)
	}
	s.await(func(p *program) bool { return p.reported("sent") })
	s.requireProgress("before the fault")
	if slices.ContainsFunc(s.programs, (*program).stalledLately) {
		s.Error("the fault was left out, because a client does not work without it")
		return
	}
	for _, p := range s.programs {
		p.rules.mayGiveUp = slices.Contains(f.mayGiveUp, p.name)
	}
	f.inject(s)
	s.requireProgress("after the fault")
}

// await waits until done holds for each program that has not stopped, or until progressTimeout.
// It fails nothing: the checker finds what is missing.
func (s *scenario) await(done func(*program) bool) {
	ctx, cancel := context.WithTimeout(s.Context(), progressTimeout)
	defer cancel()
	for _, p := range s.programs {
		for !done(p) && !p.reported("fatal") {
			if !pause(ctx, sendInterval/2) {
				return
			}
		}
	}
}

// requireProgress waits until new records pass through each partition, and makes that a rule for
// the checker. It leaves out the exempt clients.
func (s *scenario) requireProgress(name string, exempt ...string) {
	span := period{name, s.now(), s.now() + progressTimeout}
	s.await(func(p *program) bool { return slices.Contains(exempt, p.name) || !p.stalledIn(span) })
	span.to = s.now()
	s.Logf("%.0f s to %.0f s: waited for progress %s", span.from.Seconds(), span.to.Seconds(), name)
	for _, p := range s.programs {
		if !slices.Contains(exempt, p.name) {
			p.rules.progress = append(p.rules.progress, span)
		}
	}
}

// judge lets the clients finish, and checks their reports against the final log.
func (s *scenario) judge(all *results) {
	for _, p := range s.programs {
		p.stopFeeding()
	}
	s.await(func(p *program) bool { return p.flushed() || p.stalledLately() })
	// A consumer is given time only for stored records, so that a lost record does not cost a timeout.
	stored := map[*program]finalLog{}
	for _, p := range s.programs {
		stored[p] = s.readLog(p.topics)
		// With acks=0, a record counts as acknowledged while it is still on its way.
		for end := s.now() + detectionTime; p.noAcks && s.now() < end && check(p.history(), stored[p], rules{}).violations[lost] != nil; {
			stored[p] = s.readLog(p.topics)
		}
	}
	s.await(func(p *program) bool {
		return check(p.history(), stored[p], rules{}).violations[unconsumed] == nil || p.stalledLately()
	})
	for _, p := range s.programs {
		p.kill()
		v := check(p.history(), s.readLog(p.topics), p.rules)
		s.Logf("%-14s %4d acknowledged, %3d failed, %3d copies, %3d consumer errors, longest pause %3.0f s",
			p.name, v.acked, v.failed, v.copies, v.consumerErrors, v.longestPause.Seconds())
		for _, problem := range v.problems() {
			s.Errorf("%s: %s", p.name, problem)
		}
		_, name, _ := strings.Cut(s.Name(), "/")
		all.add(result{client: p.name, scenario: name, verdict: v})
	}
}

// pause waits for d. It returns false if ctx ends first.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
