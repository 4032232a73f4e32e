package compat

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/compat/broker"
)

// The tests of this package run the queen binary as a child process, so that they can kill it.
// Tests that do not kill it share one broker.
var (
	queenBinary = sync.OnceValues(func() (string, error) {
		dir, err := os.MkdirTemp("", "queen-binary-")
		if err != nil {
			return "", err
		}
		leftovers = append(leftovers, func() error { return os.RemoveAll(dir) })
		return broker.Build(context.Background(), dir)
	})
	sharedBroker = sync.OnceValues(func() (*broker.Process, error) {
		bin, err := queenBinary()
		if err != nil {
			return nil, err
		}
		dir, err := broker.NewDataDir()
		if err != nil {
			return nil, err
		}
		leftovers = append(leftovers, func() error { return broker.Discard(dir) })
		// KIP-848 groups move partitions on heartbeats, so a short interval speeds up the cases.
		p, err := broker.Start(context.Background(), broker.Config{Binary: bin, DataDir: dir, Args: []string{"--kafka-group-heartbeat=1s"}})
		if err != nil {
			return nil, err
		}
		leftovers = append(leftovers, func() error { return p.Stop(30 * time.Second) })
		return p, nil
	})
	leftovers []func() error
)

func TestMain(m *testing.M) {
	code := m.Run()
	for i := len(leftovers) - 1; i >= 0; i-- {
		if err := leftovers[i](); err != nil {
			fmt.Fprintln(os.Stderr, err)
			code = max(code, 1)
		}
	}
	os.Exit(code)
}

// caseMax is the timeout of a case. It allows for a busy machine.
const caseMax = 5 * time.Minute

// TestSuite runs every case against COMPAT_SEEDS, or else against the real
// binary on a fresh database.
func TestSuite(t *testing.T) {
	t.Parallel()
	o := Options{Brokers: seeds(t), Timeout: caseMax}
	for _, c := range Cases() {
		t.Run(c.Name, func(t *testing.T) {
			t.Parallel()
			switch r := RunCase(t.Context(), o, c); r.Result {
			case Fail:
				t.Error(r.Detail)
			case Skip:
				reportSkip(t, r)
			default:
				t.Log(r.Detail)
			}
		})
	}
}

func seeds(t *testing.T) []string {
	t.Helper()
	if s := os.Getenv("COMPAT_SEEDS"); s != "" {
		return strings.Split(s, ",")
	}
	return []string{shared(t).Kafka}
}

// shared returns the shared broker, starting it on first use.
func shared(t *testing.T) *broker.Process {
	t.Helper()
	p, err := sharedBroker()
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// start runs a broker and kills it when the test ends.
func start(t *testing.T, cfg broker.Config) *broker.Process {
	t.Helper()
	bin, err := queenBinary()
	if err != nil {
		t.Fatal(err)
	}
	cfg.Binary = bin
	p, err := broker.Start(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			lines := strings.SplitAfter(p.Log(), "\n")
			t.Logf("broker %d:\n%s", p.PID(), strings.Join(lines[max(0, len(lines)-15):], ""))
		}
		if err := p.Kill(); err != nil {
			t.Error(err)
		}
	})
	return p
}

// second runs another broker on the database of the first.
func second(t *testing.T, firstDataDir string, env ...string) *broker.Process {
	t.Helper()
	pg, err := broker.Postgres(firstDataDir)
	if err != nil {
		t.Fatal(err)
	}
	return start(t, broker.Config{DataDir: broker.TempDataDir(t), DatabaseURL: pg.URL(), Env: env})
}

// server starts a broker only for its embedded PostgreSQL, so that the database outlives the
// brokers that the test kills. It returns the data directory.
func server(t *testing.T) string {
	t.Helper()
	dir := broker.TempDataDir(t)
	start(t, broker.Config{DataDir: dir})
	return dir
}

// within returns the test's context with a timeout. A parallel subtest must create its own, because
// its parent's may expire before the subtest starts.
func within(t *testing.T, d time.Duration) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}

// on runs steps as a suite case against one broker, which gives them the helpers of T.
func on(t *testing.T, p *broker.Process, steps func(ctx context.Context, k *T)) {
	t.Helper()
	r := RunCase(t.Context(), Options{Brokers: []string{p.Kafka}, Timeout: caseMax}, Case{t.Name(), steps})
	if r.Result != Pass {
		t.Fatal(r.Detail)
	}
}

func kafka(t *testing.T, p *broker.Process, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	cl, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(p.Kafka)}, opts...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cl.CloseAllowingRebalance)
	return cl
}

// readAll reads a topic from its start until it has n records.
func readAll(ctx context.Context, t *testing.T, p *broker.Process, topic string, n int) []*kgo.Record {
	t.Helper()
	cl := kafka(t, p, kgo.ConsumeTopics(topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	var rs []*kgo.Record
	var last error
	for len(rs) < n {
		fs := cl.PollFetches(ctx)
		if ctx.Err() != nil {
			t.Fatalf("%d of %d records came; last error: %v", len(rs), n, last)
		}
		for _, e := range fs.Errors() {
			// Metadata lists a killed broker for a few more seconds, and another program may have
			// taken its port by then.
			var foreign *kgo.ErrFirstReadEOF
			if !errors.As(e.Err, &foreign) {
				t.Fatal(e.Err)
			}
			last = e.Err
		}
		rs = append(rs, fs.Records()...)
	}
	return rs
}
