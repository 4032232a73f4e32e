//go:build release

package chaos

import (
	"errors"
	"io"
	"net"
	"net/http/httptest"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"queenmq/compat/internal/harness"
	"queenmq/compat/testkit/poll"
)

func TestABrokerThatAloneLosesPostgreSQLShedsItsClientsAndSaysWhy(t *testing.T) {
	t.Parallel()
	p := openPair(t, []string{"--no-http-forwarding"}, nil)
	c, err := net.Dial("tcp", p.faulty.Kafka)
	p.must(err)
	defer c.Close()
	_, _ = c.Write(produceFrame("t", "first"))
	p.must(c.SetReadDeadline(time.Now().Add(time.Minute)))
	p.refused.Store(true)
	if _, err := io.Copy(io.Discard, c); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("a client's connection ended with %v", err)
	}
	poll.Until(t, "the Kafka port is closed", func() bool {
		c, err := net.Dial("tcp", p.faulty.Kafka)
		if err == nil {
			_ = c.Close()
		}
		return errors.Is(err, syscall.ECONNREFUSED)
	})
	p.awaitText(p.faulty, "/readyz", "cut off from the cluster")
	p.awaitText(p.faulty, "/metrics", `queen_broker_state{cause="heartbeat_failed",state="cut_off"} 1`)
	p.awaitText(p.faulty, "/console/", "cut_off")
	if out, _ := exec.Command(harness.Executable(t), "status", "--url", "http://"+p.faulty.HTTP, "-o", "table").Output(); !strings.Contains(string(out), "cut_off: heartbeat_failed") {
		t.Errorf("queen status prints:\n%s", out)
	}
	if !strings.Contains(p.faulty.Log(), "state=cut_off cause=heartbeat_failed") {
		t.Error("the log lacks the state")
	}
	p.refused.Store(false)
	p.awaitStates(p.healthy, "serving serving")
	p.must(p.producerAt(p.faulty)("second"))
}

func TestASlowBrokerStopsBeingPreferred(t *testing.T) {
	t.Parallel()
	p := openPair(t, nil, nil)
	p.awaitText(p.healthy, "/api/v1/status/queues/t", `"preferredBroker":1`)
	p.delay.Store(int64(200 * time.Millisecond))
	defer p.delay.Store(0)
	p.awaitStates(p.healthy, "degraded:slow_database serving")
	p.awaitOtherPreferred()
}

func TestABrokerWithoutTheBucketStopsBeingPreferred(t *testing.T) {
	t.Parallel()
	memory := s3mem.New()
	if err := memory.CreateBucket("chaos"); err != nil {
		t.Fatal(err)
	}
	flags := func(b *bucket) []string {
		b.s3 = gofakes3.New(memory).Server()
		server := httptest.NewServer(b)
		t.Cleanup(server.Close)
		return []string{"--object-store=s3://chaos/queen?region=us-east-1&endpoint=" + server.URL}
	}
	failing := &bucket{}
	p := openPair(t, flags(failing), flags(&bucket{}))
	failing.unreadable.Store(new(""))
	defer failing.unreadable.Store(nil)
	p.awaitStates(p.healthy, "degraded:object_store_failing serving")
	p.awaitOtherPreferred()
}

func TestWritesResumeAfterAConnectionGoesSilentBeforeItsSync(t *testing.T) {
	t.Parallel()
	p := openPair(t, nil, nil)
	p.dropsSync.Store(true)
	c, err := net.Dial("tcp", p.faulty.Kafka)
	p.must(err)
	defer c.Close()
	_, _ = c.Write(produceFrame("t", "silent"))
	poll.Until(t, "the session is ended", func() bool { return strings.Contains(p.healthy.Log()+p.faulty.Log(), "ended database sessions") })
	p.must(p.producerAt(p.healthy)("next"))
}
