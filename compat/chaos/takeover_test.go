//go:build long

package chaos

import (
	"errors"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
	"queenmq/compat/testkit/poll"
	"queenmq/store/storetest"
)

func (p *pair) wantLog(want string) {
	p.Helper()
	var got []string
	for _, r := range harness.ReadAll(p.ctx, p.T, p.healthy, "t", len(strings.Fields(want))) {
		got = append(got, strings.Trim(string(r.Value), `"`))
	}
	if strings.Join(got, " ") != want {
		p.Errorf("the log has %q", got)
	}
}

// The preferred broker pauses while a forwarded push is on its way to PostgreSQL.
func TestAForwardedPushIsNotStoredAfterItsClientWasToldToRetry(t *testing.T) {
	t.Parallel()
	p := openPair(t, nil, nil)
	push := func(at *broker.Process, value string) int {
		status, _, _ := harness.Try(p.ctx, at, "POST", "/api/v1/push", fields{"items": []harness.Item{{Queue: "t", Payload: value}}})
		return status
	}
	poll.Until(t, "a push is forwarded", func() bool {
		_, _, _ = harness.Try(p.ctx, p.healthy, http.MethodPost, "/api/v1/push", pushOf("other", "0", "a"))
		_, metrics, _ := harness.Try(p.ctx, p.healthy, "GET", "/metrics", nil)
		return !strings.Contains(string(metrics), "queen_http_forwarded_total 0")
	})
	release := make(chan struct{})
	p.onCall.Store(new(func(call string) {
		if strings.Contains(call, "paid") {
			p.onCall.Store(nil)
			_ = p.faulty.Signal(syscall.SIGSTOP)
			<-release
		}
	}))
	if status := push(p.healthy, "paid"); status != http.StatusServiceUnavailable {
		t.Fatalf("the first attempt got status %d", status)
	}
	for _, value := range []string{"paid", "shipped"} {
		poll.Until(t, value+" is stored", func() bool { return push(p.healthy, value) == http.StatusCreated })
	}
	close(release)
	p.must(p.faulty.Signal(syscall.SIGCONT))
	poll.Until(t, "the resumed broker stores a message", func() bool { return push(p.faulty, "delivered") == http.StatusCreated })
	p.wantLog("paid shipped delivered")
}

// startLinked starts a broker whose connections to a server can fail.
func startLinked(t *testing.T, server *storetest.Server, args ...string) (*broker.Process, *Proxy) {
	link, err := NewProxy(t.Context(), "unix", filepath.Join(server.Dir, ".s.PGSQL.5432"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = link.Close() })
	url := "postgres://postgres@" + link.Addr() + "/postgres?sslmode=disable"
	return harness.Start(t, broker.Config{DataDir: broker.TempDataDir(t), DatabaseURL: url, Args: args}), link
}

func replaceSoleBroker(t *testing.T, returning bool) {
	server, p := storetest.NewServer(t), &pair{T: t, ctx: harness.Within(t, 4*time.Minute)}
	p.faulty, _ = startLinked(t, server)
	if returning {
		p.healthy, _ = startLinked(t, server)
		p.awaitStates(p.faulty, "serving serving")
		p.must(p.healthy.Signal(syscall.SIGSTOP))
		p.awaitStates(p.faulty, "serving")
	}
	harness.Call(p.ctx, t, p.faulty, "POST", "/api/v1/resources/queues/t", fields{"partitions": 1}, nil, http.StatusCreated)
	send := func(addr string, request []byte) (await func()) {
		c, err := net.Dial("tcp", addr)
		p.must(err)
		_, _ = c.Write(request)
		return func() {
			_, _ = c.Read(make([]byte, 1))
			_ = c.Close()
		}
	}
	send(p.faulty.Kafka, produceFrame("t", "created"))()
	p.must(p.faulty.Signal(syscall.SIGSTOP))
	if returning {
		p.must(p.healthy.Signal(syscall.SIGCONT))
	} else {
		p.healthy, _ = startLinked(t, server)
	}
	p.awaitStates(p.healthy, "serving")
	produced, pushed := send(p.faulty.Kafka, produceFrame("t", "paid")), send(p.faulty.HTTP, pushRequest("paid"))
	p.must(p.producerAt(p.healthy)("paid"))
	p.must(p.producerAt(p.healthy)("shipped"))
	p.must(p.faulty.Signal(syscall.SIGCONT))
	produced()
	pushed()
	p.awaitStates(p.healthy, "serving serving")
	p.must(p.producerAt(p.healthy)("delivered"))
	p.wantLog("created paid shipped delivered")
}

func TestClientsMoveToADroppedBrokerThatAloneRegainsPostgreSQL(t *testing.T) {
	t.Parallel()
	server, p := storetest.NewServer(t), &pair{T: t, ctx: harness.Within(t, 4*time.Minute)}
	a, toA := startLinked(t, server)
	b, toB := startLinked(t, server)
	p.awaitStates(a, "serving serving")
	p.awaitStates(b, "serving serving")
	harness.Call(p.ctx, t, a, "POST", "/api/v1/resources/queues/t", fields{"partitions": 1}, nil, http.StatusCreated)
	toB.Refuse()
	p.awaitStates(a, "serving")
	consumer := harness.Kafka(t, a, kgo.SeedBrokers(a.Kafka, b.Kafka), kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"))
	passes := func(at *broker.Process, value string) {
		p.must(p.producerAt(at)(value))
		poll.Until(t, "the consumer reads "+value, func() bool {
			records := consumer.PollFetches(p.ctx).Records()
			return len(records) > 0 && string(records[len(records)-1].Value) == value
		})
	}
	passes(a, "first")
	toA.Refuse()
	p.awaitText(a, "/metrics", `state="unavailable"} 1`)
	toB.Admit()
	poll.Until(t, "the first broker closes its Kafka port", func() bool {
		c, err := net.Dial("tcp", a.Kafka)
		if err == nil {
			_ = c.Close()
		}
		return errors.Is(err, syscall.ECONNREFUSED)
	})
	p.awaitText(b, "/metrics", `state="serving"} 1`)
	passes(b, "second")
}
