//go:build long

package chaos

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
	"queenmq/compat/testkit/poll"
)

// scenario is one run: the brokers, everything they depend on, and the clients' goroutines.
type scenario struct {
	*testing.T
	plan
	seed      uint64
	ctx       context.Context
	events    *slog.Logger // faults, progress and summaries
	site      *Site
	faults    []Fault
	binary    string
	bootstrap []string // for Kafka clients that need no particular broker
	clientEnv []string // the CA and credentials of queen commands
	hostsURL  string   // lists all of PostgreSQL's hosts; empty if it has only one
	// runStorage runs a subcommand of queen storage, and returns its output, which must contain want.
	runStorage func(subcommand, want string) string
	storeURL   string   // empty without an object store
	bucket     *bucket  // nil unless the object store is S3
	history    *History // of the log workload

	input     context.Context // ends when no more messages are to be written
	stopInput context.CancelFunc
	writers   sync.WaitGroup // stop when input ends
	clients   sync.WaitGroup // stop when ctx ends
	streams   atomic.Uint64  // number of random streams handed out
	period    atomic.Pointer[loadPeriod]
}

func newScenario(t *testing.T, p plan, seed uint64) *scenario {
	t.Helper()
	s := &scenario{T: t, plan: p, seed: seed, binary: harness.Executable(t), history: NewHistory(), ctx: harness.Within(t, 2*p.span+12*time.Minute)}
	s.input, s.stopInput = context.WithCancel(s.ctx)
	s.setLoad(lightLoad)
	s.events = eventLog(t)
	t.Cleanup(s.saveHistory)
	return s
}

// eventLog returns a log that is printed after the test's errors, so that truncated output still has them.
// With -v, it is printed at once.
func eventLog(t *testing.T) *slog.Logger {
	if testing.Verbose() {
		return slog.New(slog.NewTextHandler(t.Output(), nil))
	}
	var events strings.Builder
	t.Cleanup(func() { t.Log("events:\n" + events.String()) })
	return slog.New(slog.NewTextHandler(&events, nil))
}

// openScenario starts two brokers with embedded PostgreSQL.
func openScenario(t *testing.T, p plan, seed uint64) *scenario {
	t.Helper()
	s := newScenario(t, p, seed)
	home := s.openDisk()
	cfg := broker.Config{Binary: s.binary, Args: append(s.openStore(home), storageLimitFlag), Env: bucketEnv}
	standby := s.newStandby(home) // must outlive the brokers, which commit during shutdown
	var err error
	s.site, err = openWith(context.WithoutCancel(s.ctx), cfg, []string{home, broker.TempDataDir(t)})
	s.must(err)
	t.Cleanup(s.close)
	s.bootstrap = s.site.Cluster().Kafka
	s.runStorage = func(subcommand, want string) string {
		return runQueen(t, 0, want, []string{"--data-dir", home, "--object-store", s.storeURL}, "storage", subcommand)
	}
	s.faults = append(s.faults, s.site.Faults(p.longest)...)
	s.addStorageLimitFault()

	// The broker with the lowest id is preferred, and publishes the outbox. Make it the one whose SQL calls pass the proxy.
	direct := s.site.Nodes[0]
	direct.cfg.Args = append(direct.cfg.Args, "--broker-id=9")
	// The keeper seldom restarts, so it continues with the small cache. The other broker has the default.
	direct.rotated, s.site.Nodes[1].rotated = slices.Concat(cacheFlags[1:], cacheFlags[:1]), cacheFlags
	s.must(direct.stop(), direct.start(s.ctx))
	standby.require(s)
	s.crowdSmallCaches()
	return s
}

// close stops the brokers, and checks for panics and deadlocks.
func (s *scenario) close() {
	s.writers.Wait()
	s.clients.Wait()
	s.report("shutdown", s.site.Close())
	found, err := s.site.Deadlocks()
	s.report("deadlocks", errors.Join(err, violations(found)))
	if s.Failed() {
		for _, n := range s.site.Nodes {
			s.save(n.Name+".log", []byte(n.Log()))
		}
	}
}

// saveHistory keeps the history of a failed run.
func (s *scenario) saveHistory() {
	if s.Failed() {
		var history bytes.Buffer
		_, _ = s.history.WriteTo(&history) // a buffer does not fail
		s.save("history.jsonl", history.Bytes())
	}
}

// save writes a file for debugging a failed run.
func (s *scenario) save(name string, data []byte) {
	path := filepath.Join(os.TempDir(), fmt.Sprintf("chaos-%d-%d-%s", s.seed, os.Getpid(), name))
	s.report(path, os.WriteFile(path, data, 0o600))
	s.Log("saved", path)
}

func (s *scenario) must(errs ...error) {
	s.Helper()
	if err := errors.Join(errs...); err != nil {
		s.Fatal(err)
	}
}

func (s *scenario) report(subject string, err error) {
	s.Helper()
	if err != nil {
		s.Errorf("%s: %v", subject, err)
	}
}

// violations turns the first findings of a check into an error.
func violations[T ~string](found []T) error {
	if len(found) == 0 {
		return nil
	}
	var text strings.Builder
	for _, v := range found[:min(len(found), 20)] {
		text.WriteString("\n" + string(v))
	}
	return fmt.Errorf("%d violations:%s", len(found), &text)
}

func (s *scenario) random() *rand.Rand { return rand.New(rand.NewPCG(s.seed, s.streams.Add(1))) }

// consume repeats a step until the test ends.
func (s *scenario) consume(pause time.Duration, step func(*rand.Rand) error) {
	s.repeat(s.ctx, &s.clients, pause, step)
}

func (s *scenario) repeat(ctx context.Context, wg *sync.WaitGroup, pause time.Duration, step func(*rand.Rand) error) {
	r := s.random()
	wg.Go(func() {
		for wait(ctx, r, pause) {
			if err := step(r); err != nil && s.ctx.Err() == nil {
				s.Error(err)
				return
			}
		}
	})
}

// endInput waits for the writers to finish their steps.
func (s *scenario) endInput() {
	s.stopInput()
	done := make(chan struct{})
	go func() { s.writers.Wait(); close(done) }()
	select {
	case <-done:
	case <-time.After(progressTimeout):
		s.Fatal("a writer is stuck after the last fault")
	}
}

// eventually repeats a check until it passes, and returns its last error.
func (s *scenario) eventually(check func() error) error {
	return poll.Within(progressTimeout).Retry(s.ctx, check)
}

// outlast sleeps for the duration of a fault, which is usually longer than several leases.
func (s *scenario) outlast(ctx context.Context, r *rand.Rand) { wait(ctx, r, s.longest*3/2) }
