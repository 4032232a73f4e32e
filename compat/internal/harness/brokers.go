package harness

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"queenmq/compat/broker"
)

var (
	queenBinary = sync.OnceValues(func() (string, error) {
		dir, err := os.MkdirTemp("", "queen-binary-")
		if err != nil {
			return "", err
		}
		AfterTests(func() error { return os.RemoveAll(dir) })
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
		AfterTests(func() error { return broker.Discard(dir) })
		// KIP-848 groups move partitions on heartbeats, so a short interval speeds up the cases.
		p, err := broker.Start(context.Background(), broker.Config{Binary: bin, DataDir: dir, Args: []string{"--kafka-group-heartbeat=1s"}})
		if err != nil {
			return nil, err
		}
		AfterTests(func() error { return p.Stop(30 * time.Second) })
		return p, nil
	})
	leftoversMu sync.Mutex
	leftovers   []func() error // guarded by leftoversMu while tests run
)

// RunTests is the body of TestMain in a package that starts brokers. It runs the tests, stops the
// shared broker and removes the binary.
func RunTests(m *testing.M) {
	code := m.Run()
	for _, remove := range slices.Backward(leftovers) {
		if err := remove(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			code = max(code, 1)
		}
	}
	os.Exit(code)
}

// AfterTests registers a function that RunTests calls when all tests have ended.
func AfterTests(stop func() error) {
	leftoversMu.Lock()
	defer leftoversMu.Unlock()
	leftovers = append(leftovers, stop)
}

// Executable returns the path of the queen binary, which it builds on first use.
func Executable(t *testing.T) string {
	t.Helper()
	path, err := queenBinary()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// Shared returns the broker that the package's tests share, starting it on first use. A test must
// not stop it.
func Shared(t *testing.T) *broker.Process {
	t.Helper()
	p, err := sharedBroker()
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// Start runs a broker and kills it when the test ends.
func Start(t *testing.T, cfg broker.Config) *broker.Process {
	t.Helper()
	if cfg.Binary == "" {
		cfg.Binary = Executable(t)
	}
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

// NoForwarding is a variable for a broker that must serve its HTTP requests from its own caches.
const NoForwarding = "QUEEN_HTTP_FORWARDING=false"

// Second runs another broker on the database of the first.
func Second(t *testing.T, firstDataDir string, env ...string) *broker.Process {
	t.Helper()
	pg, err := broker.Postgres(firstDataDir)
	if err != nil {
		t.Fatal(err)
	}
	return Start(t, broker.Config{DataDir: broker.TempDataDir(t), DatabaseURL: pg.URL(), Env: env})
}

// Server starts a broker only for its embedded PostgreSQL, so that the database outlives the
// brokers that the test kills. It returns the data directory.
func Server(t *testing.T) string {
	t.Helper()
	dir := broker.TempDataDir(t)
	Start(t, broker.Config{DataDir: dir, Env: []string{NoForwarding}})
	return dir
}

// Restarted stops a broker cleanly and starts another on its data directory.
func Restarted(t *testing.T, p *broker.Process, dir string, env ...string) *broker.Process {
	t.Helper()
	if err := p.Stop(30 * time.Second); err != nil {
		t.Fatal(err)
	}
	return Start(t, broker.Config{DataDir: dir, Env: env})
}

// Database connects to the embedded PostgreSQL of a data directory.
func Database(ctx context.Context, t *testing.T, dataDir string) *pgx.Conn {
	t.Helper()
	pg, err := broker.Postgres(dataDir)
	if err != nil {
		t.Fatal(err)
	}
	c, err := pgx.Connect(ctx, pg.URL())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close(context.WithoutCancel(ctx)) })
	return c
}

// Within returns the test's context with a timeout. A parallel subtest must create its own, because
// its parent's may expire before the subtest starts.
func Within(t *testing.T, d time.Duration) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}

// Seeds returns the addresses in COMPAT_SEEDS, or else that of the shared broker.
func Seeds(t *testing.T) []string {
	t.Helper()
	if s := os.Getenv("COMPAT_SEEDS"); s != "" {
		return strings.Split(s, ",")
	}
	return []string{Shared(t).Kafka}
}
