//go:build long

package broker

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kgo"
	"go.uber.org/goleak"

	"queenmq/compat/testkit/inprocess"
	"queenmq/compat/testkit/logs"
	"queenmq/compat/testkit/poll"
	"queenmq/queen"
	"queenmq/queen/access/accesstest"
	"queenmq/queen/queentype"
	"queenmq/store/datadir"
	"queenmq/store/storetest"
)

const anyPort = "127.0.0.1:0"

func testConfig(t *testing.T) Config {
	t.Helper()
	db := storetest.IsolatedConfig(t)
	return Config{DatabaseURL: db.URL, DatabaseSchema: db.Schema, KafkaAddr: anyPort, HTTPAddr: anyPort}
}

func check(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func start(t *testing.T, cfg Config) *Broker {
	t.Helper()
	b, err := Start(t.Context(), cfg)
	check(t, err)
	t.Cleanup(func() { _ = b.Close(context.Background()) })
	return b
}

func wantStartError(t *testing.T, cfg Config, want string) {
	t.Helper()
	b, err := Start(t.Context(), cfg)
	if b != nil {
		check(t, b.Close(t.Context()))
	}
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want an error with %q", err, want)
	}
}

func captureLog(cfg *Config) *logs.Buffer {
	log := &logs.Buffer{}
	cfg.Log = slog.New(slog.NewTextHandler(log, nil))
	return log
}

// get returns the status and the body, and leaves no connection open.
func get(url string) (string, error) {
	res, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Get(url)
	if err != nil {
		return "", err
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	return res.Status + " " + string(body), err
}

func wantBody(t *testing.T, url, want string) {
	t.Helper()
	if got, err := get(url); err != nil || !strings.Contains(got, want) {
		t.Errorf("GET %s: %.300q, %v; want %q", url, got, err, want)
	}
}

func push(t *testing.T, b *Broker, id string) queentype.PushStatus {
	t.Helper()
	pushed := b.Engine().Push(t.Context(), []queentype.Message{{Queue: "orders", ID: []byte(id), Value: []byte(`"` + id + `"`)}})[0]
	check(t, pushed.Err)
	return pushed.Status
}

// consume returns a Kafka client that has read the first record of orders.
func consume(t *testing.T, b *Broker, want string, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(b.KafkaAddr()), kgo.ConsumeTopics("orders"))...)
	check(t, err)
	fetches := client.PollRecords(t.Context(), 1)
	check(t, fetches.Err())
	if got := string(fetches.Records()[0].Value); got != want {
		t.Errorf("consumed %s, want %s", got, want)
	}
	return client
}

// withEveryPart adds the components that a default broker lacks.
func withEveryPart(t *testing.T, cfg Config) Config {
	cert, issuer := accesstest.NewCA(t).Issue(t, "broker"), accesstest.NewIssuer(t).Config
	cfg.HTTPAddr, cfg.TLSCert, cfg.TLSKey = anyPort+",https://"+anyPort, cert.CertFile, cert.KeyFile
	cfg.JWTKeys, cfg.JWTIssuer, cfg.JWTAudience = issuer.Keys, issuer.Issuer, issuer.Audience
	cfg.MetricsAddr, cfg.DebugAddr, cfg.DebugHandler = anyPort, anyPort, http.NotFoundHandler()
	cfg.DataDir = filepath.Join(t.TempDir(), "data")
	return cfg
}

// The tests that look for goroutines cannot run in parallel.
func TestServesUntilClosedAndLeavesNothingRunning(t *testing.T) {
	cfg := withEveryPart(t, testConfig(t))
	log := captureLog(&cfg)
	defer goleak.VerifyNone(t, goleak.IgnoreCurrent())
	ctx, cancel := context.WithCancel(t.Context())
	b, err := Start(ctx, cfg)
	cancel() // the broker outlives it
	check(t, err)

	push(t, b, "first")
	consume(t, b, `"first"`).Close()
	wantBody(t, b.HTTPURL()+"/api/v1/pop/queue/orders", `"data":"first"`)
	wantBody(t, b.HTTPURL()+"/console/", "200 OK")
	wantBody(t, b.HTTPURL()+"/metrics", "queen_tls_certificate_expiry_timestamp_seconds")
	_, debugURL, _ := strings.Cut(log.String(), `profiles" url=`)
	debugURL, _, _ = strings.Cut(debugURL, "\n")
	wantBody(t, debugURL, "404 page not found")

	var closers sync.WaitGroup
	for range 3 {
		closers.Go(func() {
			if err := b.Close(t.Context()); err != nil || !strings.Contains(log.String(), `closed part="kafka listener"`) {
				t.Errorf("Close returned %v; want nil, after the last component:\n%s", err, log)
			}
		})
	}
	closers.Wait()
	if n := strings.Count(log.String(), "closed part=engine"); n != 1 {
		t.Errorf("the engine was closed %d times", n)
	}
	for _, url := range []string{b.HTTPURL(), debugURL} {
		if _, err := get(url); err == nil {
			t.Errorf("%s is still served", url)
		}
	}
	select {
	case err := <-b.Failed():
		t.Errorf("closing counts as a failure: %v", err)
	default:
	}
}

func TestCloseWithAnEndedContextStopsEverything(t *testing.T) {
	cfg := withEveryPart(t, testConfig(t))
	defer goleak.VerifyNone(t, goleak.IgnoreCurrent())
	b := start(t, cfg)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_ = b.Close(ctx) // it may or may not have had to abort something
}

func TestFailedStartLeavesNothingRunning(t *testing.T) {
	cfg := withEveryPart(t, testConfig(t))
	defer goleak.VerifyNone(t, goleak.IgnoreCurrent())
	taken, err := net.Listen("tcp", anyPort)
	check(t, err)
	early := cfg
	early.MetricsAddr = taken.Addr().String()
	wantStartError(t, early, "--metrics-addr: listen tcp "+early.MetricsAddr+": bind: address already in use")
	check(t, taken.Close())

	// Saving the broker ID is the last step that can fail, after the engine has opened.
	obstacle := identityFile(cfg.DataDir) + ".new"
	check(t, os.MkdirAll(obstacle, 0o700))
	wantStartError(t, cfg, "save the broker's identity")
	check(t, os.Remove(obstacle))
	check(t, start(t, cfg).Close(t.Context())) // the directory is unlocked
}

func TestCanceledStartReportsItsContext(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancelCause(t.Context())
	cfg := Config{KafkaAddr: anyPort, HTTPAddr: anyPort, StartDatabase: func(context.Context, prometheus.Registerer) (Database, error) {
		cancel(errors.New("signal received"))
		return nil, context.Cause(ctx)
	}}
	if _, err := Start(ctx, cfg); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want context.Canceled", err)
	}
}

// ownedServer presents the shared test server as one that the broker owns.
type ownedServer struct {
	url     string
	done    chan struct{}
	stopped bool
}

func (s *ownedServer) URL() string                { return s.url }
func (s *ownedServer) Done() <-chan struct{}      { return s.done }
func (s *ownedServer) Err() error                 { return io.ErrUnexpectedEOF }
func (s *ownedServer) Stop(context.Context) error { s.stopped = true; return nil }

func TestOwnDatabaseIsWatchedAndStopped(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t)
	server := &ownedServer{url: cfg.DatabaseURL, done: make(chan struct{})}
	cfg.StartDatabase = func(context.Context, prometheus.Registerer) (Database, error) { return server, nil }
	wantStartError(t, cfg, "either DatabaseURL or StartDatabase")
	cfg.DatabaseURL = ""
	b := start(t, cfg)
	close(server.done)
	if err := <-b.Failed(); !errors.Is(err, server.Err()) {
		t.Errorf("Failed delivered %v, want the server's error", err)
	}
	if err := b.Close(t.Context()); err != nil || !server.stopped {
		t.Errorf("Close returned %v; server stopped: %t", err, server.stopped)
	}
}

func TestBadConfigsAreRefused(t *testing.T) {
	t.Parallel()
	good := testConfig(t)
	for want, change := range map[string]func(*Config){
		"either DatabaseURL or StartDatabase":  func(c *Config) { c.DatabaseURL = "" },
		"--database-url":                       func(c *Config) { c.DatabaseURL = "postgres://%" },
		"reserved for queen bench":             func(c *Config) { c.DatabaseSchema = "queen_bench_1" },
		"--kafka-addr 0.0.0.0:0 is reachable":  func(c *Config) { c.KafkaAddr = "0.0.0.0:0" },
		"has no authentication":                func(c *Config) { c.HTTPAddr = "plaintext://:0" },
		"no superuser could log in":            func(c *Config) { c.KafkaAddr, c.HTTPAddr = "sasl_plaintext://"+anyPort, "http://"+anyPort },
		"must be set together":                 func(c *Config) { c.TLSKey = "key.pem" },
		"requires --jwt-issuer":                func(c *Config) { c.JWTKeys = "keys.json" },
		"needs a DebugHandler":                 func(c *Config) { c.DebugAddr = anyPort },
		"use a loopback address":               func(c *Config) { c.DebugAddr, c.DebugHandler, c.Insecure = ":0", http.NotFoundHandler(), true },
		"--http-allowed-hosts":                 func(c *Config) { c.HTTPAllowedHosts = []string{"a.example,*"} },
		"--broker-id is -1":                    func(c *Config) { c.BrokerID = -1 },
		"--kafka-max-partitions is 0":          func(c *Config) { c.Settings = &Settings{} },
		"--object-delete-delay is 1s, must be": func(c *Config) { c.Settings.ObjectDeleteDelay = time.Second },
	} {
		cfg := good
		cfg.Settings = DefaultSettings()
		change(&cfg)
		wantStartError(t, cfg, want)
	}
}

func TestTwoBrokersInOneProcess(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t)
	cfg.DataDir = t.TempDir()
	first := start(t, cfg)
	wantStartError(t, cfg, datadir.ErrInUse.Error())
	cfg.DataDir = ""
	second := start(t, cfg)
	if a, b := push(t, first, "once"), push(t, second, "once"); a != queentype.Queued || b != queentype.Duplicate {
		t.Errorf("the pushes are %s and %s, want the second to be a duplicate", a, b)
	}
	check(t, first.Close(t.Context()))
	consume(t, second, `"once"`).Close()
}

func TestGroupsAreDrainedOnlyToAPeerWithAnAddress(t *testing.T) {
	t.Parallel()
	const draining = "redirecting group members"
	db := storetest.Isolated(t)
	cfg := Config{DatabaseURL: db.Config().URL, DatabaseSchema: db.Config().Schema, KafkaAddr: anyPort, HTTPAddr: anyPort, Settings: DefaultSettings()}
	cfg.Settings.KafkaGroupDrain = 10 * time.Millisecond
	inprocess.Engine(t, queen.Config{DB: db, Broker: queentype.BrokerConfig{ID: -1}})

	log := captureLog(&cfg)
	b := start(t, cfg)
	push(t, b, "first")
	poll.Until(t, "two brokers", func() bool { return len(b.Engine().Cluster().Brokers) == 2 })
	ctx, cancel := context.WithCancel(t.Context())
	member := consume(t, b, `"first"`, kgo.ConsumerGroup("workers"), kgo.WithContext(ctx))
	check(t, b.Close(t.Context()))
	cancel() // the member must not try to leave its group
	member.Close()
	if strings.Contains(log.String(), draining) {
		t.Fatalf("the broker drained to an engine without an address:\n%s", log)
	}

	// With two brokers either one may coordinate a member, so this calls the step directly.
	b = start(t, cfg)
	start(t, cfg)
	poll.Until(t, "three brokers", func() bool { return len(b.Engine().Cluster().Brokers) == 3 })
	b.closeTimeout = time.Minute
	b.drain(t.Context(), b.Engine(), hasSeveralAddresses)
	if !strings.Contains(log.String(), draining) {
		t.Errorf("the broker did not drain to a peer with an address:\n%s", log)
	}
}

func TestLinksNeitherS3NorEmbeddedPostgreSQLNorPprof(t *testing.T) {
	t.Parallel()
	out, err := exec.CommandContext(t.Context(), "go", "list", "-deps", ".").Output()
	check(t, err)
	for path, want := range map[string]bool{"queenmq/kafkawire": true, "queenmq/store/localpg": false, "github.com/minio/": false, "net/http/pprof": false} {
		if strings.Contains(string(out), path) != want {
			t.Errorf("links %s: %t, want %t", path, !want, want)
		}
	}
}
