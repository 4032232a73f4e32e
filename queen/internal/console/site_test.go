package console

import (
	"cmp"
	"context"
	"html"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/kafkawire"
	"queenmq/queen"
	"queenmq/queen/access"
	"queenmq/queen/access/accesstest"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/httpapi"
	"queenmq/queen/internal/registry"
	"queenmq/queen/queentype"
	"queenmq/store"
)

const testPassword = "correct horse"

// site is a broker with a console.
type site struct {
	*Console
	t        *testing.T
	db       *store.DB
	broker   *enginetest.Broker
	kafka    net.Listener
	issuer   *accesstest.Issuer
	api      *httpapi.Server
	url      string // of a listener without login
	loginURL string
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

// newSite reads templates and static files from disk, so a compiled test shows edits to them.
func newSite(t *testing.T, db *store.DB, change ...func(*Console)) *site {
	t.Helper()
	s := &site{t: t, db: db, kafka: must(net.Listen("tcp", "127.0.0.1:0")), issuer: accesstest.NewIssuer(t)}
	log := slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelError}))
	peer := must(kafkawire.NewPeerIdentity())
	s.broker = enginetest.Open(t, db, func(c *queen.Config) {
		c.Log = log
		c.Broker.Port, c.Broker.PeerAddr = int32(s.kafka.Addr().(*net.TCPAddr).Port), s.kafka.Addr().String()
		c.Broker.Endpoints = &store.Endpoints{PeerKey: peer.Fingerprint()}
	})
	engine := s.broker.Engine
	service := accesstest.Open(t, access.Config{DB: db, VerifyToken: s.issuer.Verifier(t).Verify})
	kafka := must(kafkawire.New(t.Context(), kafkawire.Config{Engine: engine, Access: service, Peer: peer, Logger: log}))
	cfg := Config{Engine: engine, Access: service, Groups: kafka, Topics: kafka.Topics(), Log: log, Version: queen.Version}
	cfg.Schemas = registry.New(db, service, log)
	s.Console = must(newConsole(cfg, os.DirFS(".")))
	s.searchTime, s.countWait, s.summaryWait = time.Minute, time.Minute, time.Minute
	for _, f := range change {
		f(s.Console)
	}
	s.api = httpapi.New(httpapi.Config{Access: service, Console: s.Console, Logger: log, PathPrefix: s.cfg.PathPrefix}, engine, engine)
	go func() { _ = kafka.Serve(s.kafka) }()
	t.Cleanup(func() {
		_ = s.api.Shutdown(t.Context())
		_ = kafka.Shutdown(context.Background())
	})
	s.url, s.loginURL = s.listen(httpapi.Listener{}), s.listen(httpapi.Listener{Login: true})
	return s
}

func (s *site) listen(options httpapi.Listener) string {
	l := must(net.Listen("tcp", "127.0.0.1:0"))
	go func() { _ = s.api.ServeListener(l, options) }()
	return "http://" + l.Addr().String()
}

func (s *site) addTopic(name string, partitions int) {
	must(s.engine.CreateQueue(s.t.Context(), queentype.NewQueue{Name: name, Partitions: partitions, Options: queentype.DefaultOptions()}))
}

func (s *site) push(messages ...queentype.Message) {
	for _, pushed := range s.engine.Push(s.t.Context(), messages) {
		check(pushed.Err)
	}
}

// reject turns the next n messages of one partition into dead letters.
func (s *site) reject(topic, group, reason string, n int) {
	batch := must(s.engine.Pop(s.t.Context(), queentype.PopRequest{Queue: topic, Group: group, Batch: n, Wait: time.Minute}))[0]
	var acks []queentype.Ack
	for _, m := range batch.Messages {
		acks = append(acks, queentype.Ack{
			TransactionID: m.TransactionID, PartitionID: batch.PartitionID, LeaseID: batch.LeaseID, Group: group, Status: queentype.AckDead, Reason: reason,
		})
	}
	for request := range slices.Chunk(acks, 100) {
		for _, acked := range s.engine.Ack(s.t.Context(), request) {
			check(acked.Err)
		}
	}
}

func (s *site) addUser(name string, acls ...access.ACL) {
	check(s.cfg.Access.CreateUser(s.t.Context(), nil, name, testPassword, false))
	check(s.cfg.Access.CreateACLs(s.t.Context(), nil, acls))
}

// join starts a Kafka consumer that commits nothing.
func (s *site) join(group, clientID, topic string, options ...kgo.Opt) {
	s.t.Cleanup(must(kgo.NewClient(append([]kgo.Opt{
		kgo.WithContext(s.t.Context()), kgo.SeedBrokers(s.kafka.Addr().String()), kgo.ClientID(clientID),
		kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit(),
	}, options...)...)).Close)
}

// begin opens a Kafka transaction with one message in partition 0.
func (s *site) begin(id, topic string) {
	client := must(kgo.NewClient(kgo.SeedBrokers(s.kafka.Addr().String()), kgo.TransactionalID(id),
		kgo.TransactionTimeout(10*time.Minute), kgo.RecordPartitioner(kgo.ManualPartitioner())))
	defer client.Close()
	check(client.BeginTransaction())
	check(client.ProduceSync(s.t.Context(), &kgo.Record{Topic: topic, Value: []byte("uncommitted")}).FirstErr())
}

// visitor is an HTTP client with cookies.
type visitor struct {
	t      *testing.T
	url    string
	client *http.Client
	header http.Header
}

func visit(t *testing.T, url string) *visitor {
	return &visitor{t, url, &http.Client{Jar: must(cookiejar.New(nil))}, http.Header{}}
}

func (s *site) logIn(name string) *visitor {
	v := visit(s.t, s.loginURL)
	v.post("/login", "user", name, "password", testPassword).want(200, "Log out")
	return v
}

// response is a page after redirects.
type response struct {
	t      *testing.T
	status int
	header http.Header
	url    *url.URL
	html   string
}

func (v *visitor) do(method, target, body string) response {
	req := must(http.NewRequest(method, v.url+target, strings.NewReader(body)))
	req.Header, req.Host = v.header.Clone(), cmp.Or(v.header.Get("Host"), req.Host)
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	res, err := v.client.Do(req)
	check(err)
	defer res.Body.Close()
	return response{v.t, res.StatusCode, res.Header, res.Request.URL, string(must(io.ReadAll(res.Body)))}
}

func (v *visitor) get(page string, pairs ...any) response {
	return v.do("GET", link(page, pairs...), "")
}

// post submits a form with a valid token, unless pairs replace it.
func (v *visitor) post(page string, pairs ...any) response {
	token := v.get("/login").all(`name="csrf" value="(\w+)"`)[0]
	_, form, _ := strings.Cut(link("", append([]any{"csrf", token}, pairs...)...), "?")
	return v.do("POST", link(page), form)
}

// all returns the first group of each match in the HTML, unescaped.
func (r response) all(pattern string) (found []string) {
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(r.html, -1) {
		found = append(found, html.UnescapeString(match[1]))
	}
	return found
}

var tags = regexp.MustCompile(`(<[^>]*>|\s)+`)

func (r response) text() string { return html.UnescapeString(tags.ReplaceAllString(r.html, " ")) }

func (r response) want(status int, texts ...string) response {
	r.t.Helper()
	if r.status != status {
		r.t.Fatalf("%s: status %d, want %d: %.1500s", r.url, r.status, status, r.text())
	}
	for _, text := range texts {
		if !strings.Contains(r.text(), text) {
			r.t.Errorf("%s lacks %q: %.1500s", r.url, text, r.text())
		}
	}
	return r
}

func (r response) lacks(source string) {
	r.t.Helper()
	if strings.Contains(r.html, source) {
		r.t.Errorf("%s contains %q", r.url, source)
	}
}
