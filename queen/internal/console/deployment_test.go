//go:build long

package console

import (
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/proxy"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// balancer is a reverse proxy whose broker the test chooses.
type balancer struct {
	*httptest.Server
	broker atomic.Pointer[url.URL]
}

func newBalancer(t *testing.T, broker string) *balancer {
	b := &balancer{}
	b.use(broker)
	b.Server = httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(b.broker.Load())
		r.Out.Host = r.In.Host
	}})
	t.Cleanup(b.Close)
	return b
}

func (b *balancer) use(broker string) { b.broker.Store(must(url.Parse(broker))) }

func TestAUserContinuesAtAnotherBroker(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	a := newSite(t, db)
	a.addTopic("t", 1)
	check(a.cfg.Access.CreateUser(t.Context(), nil, "admin", testPassword, true))
	b := newSite(t, storetest.Open(t, db))
	lb := newBalancer(t, a.loginURL)
	v := visit(t, lb.URL)

	t.Log("a session belongs to one broker, but the input moves on")
	v.post("/login", "user", "admin", "password", testPassword).want(200, "Log out")
	send := v.sendForm("t", "my draft")
	lb.use(b.loginURL)
	login := v.submit(send).want(403, "Log in to return to your input")
	restored := v.submit(login.form("Log in", "user", "admin", "password", testPassword)).want(200, "my draft")
	v.submit(restored.form("Send a message", "format", "text")).want(200, "Stored at offset 0")

	t.Log("without a session, each request may go to any broker")
	v = visit(t, lb.URL)
	lb.use(a.loginURL)
	v.useBasicAuth("admin")
	send, add := v.sendForm("t", "b"), v.get("/users").form("Add user", "name", "ann")
	passwords := map[string]bool{}
	for _, s := range []*site{b, a} {
		lb.use(s.loginURL)
		v.submit(send).want(200, "Stored at offset 1")
		passwords[v.submit(add).want(200).password()] = true
	}
	if len(passwords) != 1 {
		t.Errorf("the brokers show the passwords %v", passwords)
	}
	a.wantStored("t", 2)
}

func TestEveryPageStaysBelowAPathPrefix(t *testing.T) {
	t.Parallel()
	const prefix = "/ops/queen"
	s := newSite(t, storetest.Isolated(t), func(c *Console) {
		c.cfg.PathPrefix, c.prefix = prefix, must(proxy.ParsePrefix(prefix))
		c.templates = must(parseTemplates(os.DirFS("."), c.prefix))
	})
	check(s.cfg.Access.CreateUser(t.Context(), nil, "admin", testPassword, true))
	s.addJobs("t", "p", "failing", "dead", "waiting")
	s.work("t", "g", queentype.AckFailed, "timeout", 1)
	s.work("t", "g", queentype.AckDead, "declined", 1)
	must(s.engine.Timers(t.Context(), []queentype.TimerOp{{Queue: "t", Key: "k", Payload: []byte("1"), Delay: time.Hour}}))
	schema := s.register("t-value", intRecord("R"))
	origin := newBalancer(t, s.loginURL).URL
	v, links := visit(t, origin+prefix), visit(t, origin)
	links.client = v.client // for URLs from pages, which have the prefix
	below := func(page response) response {
		t.Helper()
		for _, target := range append(page.all(`(?:href|action|src|data-url|data-newer|data-retry)="([^"#]+)"`), page.url.Path) {
			if !strings.HasPrefix(target, prefix+root+"/") {
				t.Errorf("%s leads to %s", page.url, target)
			}
		}
		return page
	}
	logIn := func(page response) response {
		return below(links.submit(below(page).form("Log in", "user", "admin", "password", testPassword)))
	}
	logIn(v.get("/groups")).want(200, "Kafka consumers join as members")

	params := []any{"topic", "t", "group", "g", "id", "failing", "timer", "k", "subject", schema.Subject, "schema", schema.ID, "state", "retrying", "all", "yes", "to", "oldest", "user", "admin"}
	for key := range s.routes {
		if method, path, _ := strings.Cut(key, " "); method == "GET" {
			below(v.get(path, params[:12]...))
			below(v.get(path, "topic", "t", "group", "g ", "timer", "k ", "letter", 99))
		} else if path != "/logout" && path != "/login" {
			below(v.post(path, params...))
		}
	}
	send := v.sendForm("t", "my draft")
	for range 2 {
		below(links.submit(send)).want(200, "Stored at offset")
	}
	below(v.post("/logout")).want(200, "logged out")
	logIn(links.submit(send)).want(200, "my draft")
}

func TestAShareGroupIsShownAndControlled(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	s.addTopic("t", 1)
	v := visit(t, s.url)
	check(s.engine.InitShareGroup(t.Context(), "workers", []queentype.QueueRef{{Name: "t"}}))
	v.post("/group/reset", "group", "workers", "topic", "t", "to", "oldest", "confirm", "yes").want(200, "Kind share")
	s.push(queentype.Message{Queue: "t", ID: []byte("bad"), Value: []byte("1")})
	member := must(kgo.NewClient(kgo.SeedBrokers(s.kafka.Addr().String()), kgo.ClientID("sharer"), kgo.ShareGroup("workers"), kgo.ConsumeTopics("t")))
	defer member.Close()
	receive := func() *kgo.Record {
		for {
			fetches := member.PollRecords(t.Context(), 1)
			check(fetches.Err())
			if records := fetches.Records(); len(records) > 0 {
				return records[0]
			}
		}
	}
	shows := func(text, page string) response {
		t.Helper()
		var got response
		poll.Until(t, page+" shows "+text, func() bool {
			got = v.get(page, "topic", "t", "group", "workers", "id", "bad")
			return strings.Contains(got.text(), text)
		})
		return got
	}

	record := receive()
	shows("sharer 127.0.0.1", "/group").want(200, "Kind share", "Members 1", "t 0")
	shows("workers Stable share", "/groups")
	shows("Running 1", "/topic/jobs").want(200, "bad")
	v.post("/group/delete", "group", "workers", "confirm", "yes").want(409)

	record.Ack(kgo.AckReject)
	check(member.FlushAcks(t.Context()))
	shows("State dead", "/topic/job")
	v.press(shows("1 matching dead letter", "/topic/dead-letters"), "replay-all", "confirm", "yes").want(200, "Replayed 1 dead letter")
	receive().Ack(kgo.AckAccept)
	check(member.FlushAcks(t.Context()))
	shows("State finished", "/topic/job")
	v.post("/group/pause", "group", "workers", "topic", "t").want(200, "Paused workers")
}
