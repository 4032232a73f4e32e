//go:build long

package broker

import (
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"queenmq/compat/testkit/logs"
	"queenmq/compat/testkit/poll"
	"queenmq/kafkawire"
	"queenmq/queen/internal/cluster"
	"queenmq/queen/internal/peerlink"
	"queenmq/queen/queentype"
	"queenmq/store"
)

func TestOnlyABrokerWithARegisteredKeyMayForward(t *testing.T) {
	t.Parallel()
	b := start(t, testConfig(t))
	stranger, err := kafkawire.NewPeerIdentity()
	check(t, err)
	anyKey := func(string) bool { return true }
	for name, cfg := range map[string]*tls.Config{
		"a registered key": b.peer.TLSConfig(anyKey), "another key": stranger.TLSConfig(anyKey), "no key": {InsecureSkipVerify: true},
	} {
		cfg.NextProtos = []string{cluster.ForwardProtocol}
		conn, err := tls.Dial("tcp", b.KafkaAddr(), cfg) // in TLS 1.3, a refusal follows the handshake
		check(t, err)
		if name == "a registered key" {
			link, err := peerlink.Connect(t.Context(), conn)
			check(t, err)
			_ = link.Close()
		} else if _, err := io.ReadFull(conn, make([]byte, 1)); err == nil || !strings.Contains(err.Error(), "certificate") {
			t.Errorf("a client with %s got %v", name, err)
		}
		_ = conn.Close()
	}
}

// A broker on a copy of the database knows the instances of the original's brokers, but only their old heartbeats.
func TestAServingBrokerAcceptsNoIntroduction(t *testing.T) {
	t.Parallel()
	b := start(t, testConfig(t))
	unregistered, err := kafkawire.NewPeerIdentity()
	check(t, err)
	replyTo := func(instance uuid.UUID, heartbeatAt time.Time) string {
		cfg := unregistered.TLSConfig(func(string) bool { return true })
		cfg.NextProtos = []string{cluster.IntroductionProtocol}
		conn, err := tls.Dial("tcp", b.KafkaAddr(), cfg)
		check(t, err)
		defer func() { _ = conn.Close() }()
		_, sent := conn.Write(binary.BigEndian.AppendUint64(instance[:], uint64(heartbeatAt.UnixMicro())))
		reply, _ := io.ReadAll(io.LimitReader(conn, 1)) // the broker may reset the connection
		check(t, sent)
		return fmt.Sprint(reply)
	}
	old, current := time.Now().Add(-time.Minute), time.Now().Add(time.Minute)
	got := []string{replyTo(uuid.New(), old), replyTo(b.instance, old), replyTo(b.instance, current)}
	if want := "[[] [2] []]"; fmt.Sprint(got) != want {
		t.Errorf("the replies to another instance, an old heartbeat and the current one are %v, want %s", got, want)
	}
}

// After a restart, the other brokers expect the former key until their next heartbeat.
func TestABrokerThatExpectsAnotherKeyCausesNoWarning(t *testing.T) {
	t.Parallel()
	cfg, log := testConfig(t), &logs.Buffer{}
	cfg.Log = slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	b := start(t, cfg)
	if _, err := b.dialPeer(t.Context(), queentype.Broker{PeerAddr: b.KafkaAddr(), Endpoints: &store.Endpoints{PeerKey: "former"}}, cluster.ForwardProtocol); err == nil {
		t.Fatal("a broker would forward to an address that has another key")
	}
	poll.Until(t, "the connection's end is logged", func() bool { return regexp.MustCompile(`msg="?closed`).MatchString(log.String()) })
	if strings.Contains(log.String(), "TLS handshake") {
		t.Error(log.String())
	}
}

func TestTheClientsOwnBrokerAuthorizesAndCountsAForwardedRequest(t *testing.T) {
	t.Parallel()
	const password = "correct horse"
	cfg := testConfig(t)
	cfg.AdminPassword, cfg.HTTPAddr, cfg.Settings = password, "http://"+anyPort, DefaultSettings()
	cfg.Settings.HTTPQuotas = true
	preferred, front := start(t, cfg), start(t, cfg)
	send := func(b *Broker, user, method, path, body string) string {
		req, err := http.NewRequest(method, b.HTTPURL()+path, strings.NewReader(body))
		check(t, err)
		req.Close = true
		req.SetBasicAuth(user, password)
		req.Header.Set("X-Forwarded-User", "admin")
		res, err := http.DefaultClient.Do(req)
		check(t, err)
		text, err := io.ReadAll(res.Body)
		check(t, err, res.Body.Close())
		return fmt.Sprint(res.StatusCode, " ", string(text))
	}
	want := func(status, user, path, body string) {
		t.Helper()
		poll.Until(t, "the first broker is preferred", func() bool { return front.engine.Router.Target("q") == 1 })
		got := send(front, user, "POST", "/api/v1/"+path, body)
		if !strings.HasPrefix(got, status) {
			t.Fatalf("%s as %s: got %s, want %s", path, user, got, status)
		}
	}
	item := `{"items":[{"queue":"q","payload":"` + strings.Repeat("x", 100_000) + `"}]}`
	want("20", "admin", "users", `{"name":"ann","password":"`+password+`"}`)
	want("201", "admin", "push", item)
	want("401", "nobody", "push", item)
	want("403", "ann", "push", item)
	want("20", "admin", "acls", `{"acls":[{"principal":"User:ann","permission":"allow","operation":"write","resourceType":"topic","resourceName":"q"}]}`)
	want("20", "admin", "quotas", `{"quotas":[{"user":"ann","limits":{"producer_byte_rate":100}}]}`)
	want("201", "ann", "push", item)
	want("429", "ann", "push", item)
	want("403", "ann", "pop/queue/q", "")

	own, other := send(front, "admin", "GET", "/metrics", ""), send(preferred, "admin", "GET", "/metrics", "")
	for _, series := range []string{`queen_http_requests_total{code="201",route="/api/v1/push"}`, `queen_http_push_items_total{status="queued"}`} {
		if !strings.Contains(own, series+" 2\n") || strings.Contains(other, series) {
			t.Errorf("%s is not 2 at the client's broker and absent at the other", series)
		}
	}
	if strings.Contains(own, "queen_http_forwarded_total 0\n") {
		t.Error("nothing was forwarded")
	}
}
