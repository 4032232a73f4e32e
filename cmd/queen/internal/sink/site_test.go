//go:build long

package sink_test

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/cmd/queen/internal/sink"
	"queenmq/compat/testkit/logs"
	"queenmq/compat/testkit/poll"
	"queenmq/queen/api"
	"queenmq/queen/broker"
	"queenmq/queen/client"
	"queenmq/queen/schemaregistry"
	"queenmq/store/storetest"
)

// site is a broker on a PostgreSQL server of its own.
type site struct {
	server *storetest.Server
	broker *broker.Broker
	serial atomic.Int32

	adminMu sync.Mutex
}

func newSite(t *testing.T) *site {
	t.Helper()
	s := &site{server: storetest.NewServer(t)}
	s.broker = s.startBroker(t, "queen")
	return s
}

func (s *site) startBroker(t *testing.T, schema string) *broker.Broker {
	t.Helper()
	b, err := broker.Start(t.Context(), broker.Config{
		DatabaseURL: s.server.URL, DatabaseSchema: schema, UnsafeDatabase: true, KafkaAddr: "127.0.0.1:0", HTTPAddr: "127.0.0.1:0",
		Log: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = b.Close(context.WithoutCancel(t.Context())) })
	return b
}

// run runs the tests side by side. Each has a topic, a role and a schema, all with the same name.
func (s *site) run(t *testing.T, tests map[string]func(*scene)) {
	t.Helper()
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(s.newScene(t))
		})
	}
}

// scene is one test. Its sinks write to the table t by default.
type scene struct {
	*testing.T
	*site
	name string
	api  *client.Client
	log  logs.Buffer
}

func (s *site) newScene(t *testing.T) *scene {
	t.Helper()
	c := &scene{T: t, site: s, name: fmt.Sprint("app", s.serial.Add(1))}
	var err error
	c.api, err = client.New(client.Config{URL: s.broker.HTTPURL()})
	c.must(err)
	t.Cleanup(c.api.Close)
	c.admin("CREATE ROLE APP LOGIN; CREATE SCHEMA AUTHORIZATION APP; ALTER ROLE APP SET timezone = 'UTC'; SELECT queen.grant_complete('APP', 'APP')")
	_, err = c.api.CreateTopic(t.Context(), c.name, api.TopicRequest{Partitions: 2})
	c.must(err)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(c.log.String())
		}
	})
	return c
}

func (c *scene) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c *scene) url() string { return c.server.URL + " user=" + c.name }

func (c *scene) connect(url string) *pgx.Conn {
	c.Helper()
	conn, err := pgx.Connect(c.Context(), url)
	c.must(err)
	return conn
}

// query runs statements, in which APP stands for the test's name. It returns the rows of the last one as psql -At does.
func (c *scene) query(url, sql string) string {
	c.Helper()
	conn := c.connect(url)
	defer conn.Close(c.Context())
	results, err := conn.PgConn().Exec(c.Context(), strings.ReplaceAll(sql, "APP", c.name)).ReadAll()
	c.must(err)
	var lines []string
	for _, row := range results[len(results)-1].Rows {
		var cells []string
		for _, cell := range row {
			cells = append(cells, string(cell))
		}
		lines = append(lines, strings.Join(cells, "|"))
	}
	return strings.Join(lines, "\n")
}

func (c *scene) sql(sql string) string { c.Helper(); return c.query(c.url(), sql) }

// admin runs one call at a time, because PostgreSQL fails one of two concurrent grants on an object.
func (c *scene) admin(sql string) string {
	c.Helper()
	c.adminMu.Lock()
	defer c.adminMu.Unlock()
	return c.query(c.server.URL, sql)
}

func (c *scene) wantRows(sql string, want ...string) {
	c.Helper()
	if got := c.sql(sql); got != strings.Join(want, "\n") {
		c.Errorf("%s:\n%s\nwant:\n%s", sql, got, strings.Join(want, "\n"))
	}
}

func (c *scene) awaitRows(sql string, want ...string) {
	c.Helper()
	poll.NoError(c, sql, func() error {
		if got := c.sql(sql); got != strings.Join(want, "\n") {
			return fmt.Errorf("got %q, want %q", got, want)
		}
		return nil
	})
}

func (c *scene) producer(options ...kgo.Opt) *kgo.Client {
	c.Helper()
	producer, err := kgo.NewClient(append(options, kgo.SeedBrokers(c.broker.KafkaAddr()), kgo.DefaultProduceTopic(c.name), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	c.must(err)
	c.Cleanup(producer.Close)
	return producer
}

func (c *scene) produce(records ...*kgo.Record) {
	c.Helper()
	c.must(c.producer().ProduceSync(c.Context(), records...).FirstErr())
}

// values returns records for partition 0. A line is a value, or KEY=>VALUE. With nothing after the arrow, it is a tombstone.
func values(lines ...string) (records []*kgo.Record) {
	for _, line := range lines {
		r := &kgo.Record{Value: []byte(line)}
		if key, value, found := strings.Cut(line, "=>"); found {
			r.Key, r.Value = []byte(key), []byte(value)
			if value == "" {
				r.Value = nil
			}
		}
		records = append(records, r)
	}
	return records
}

func (c *scene) config(changes ...func(*sink.Config)) sink.Config {
	c.Helper()
	brokers, err := client.NewBrokers(client.Config{URL: c.broker.HTTPURL()}, nil)
	c.must(err)
	c.Cleanup(brokers.Close)
	registry, err := schemaregistry.OpenBuiltIn(brokers.Current)
	c.must(err)
	cfg := sink.Config{
		Brokers: brokers, Registry: registry, Database: c.parse(c.url()), Schema: "queen", Topic: c.name, Table: "t",
		Lease: time.Hour, Log: slog.New(slog.NewTextHandler(&c.log, nil)),
	}
	for _, change := range changes {
		change(&cfg)
	}
	return cfg
}

func (c *scene) parse(url string) *pgx.ConnConfig {
	c.Helper()
	database, err := pgx.ParseConfig(url)
	c.must(err)
	return database
}

// upsert also states that order does not matter, because tests choose the partitions of their records.
func upsert(cfg *sink.Config) { cfg.Upsert, cfg.AnyOrder = true, true }

// start runs a sink until stop is called, or the test ends.
func (c *scene) start(changes ...func(*sink.Config)) (stop func()) {
	c.Helper()
	cfg := c.config(changes...)
	ctx, cancel := context.WithCancel(context.WithoutCancel(c.Context()))
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := sink.Run(ctx, cfg); err != nil {
			c.Errorf("the sink has stopped: %v", err)
		}
	}()
	stop = func() { cancel(); <-done }
	c.Cleanup(stop)
	return stop
}

// drain runs a sink until it is idle.
func (c *scene) drain(changes ...func(*sink.Config)) {
	c.Helper()
	c.must(c.runUntilIdle(changes...))
}

const onlyDeadLetters = "no record was written"

// drainAnyway is drain for records that may all become dead letters.
func (c *scene) drainAnyway(changes ...func(*sink.Config)) {
	c.Helper()
	if err := c.runUntilIdle(changes...); err != nil && !strings.Contains(err.Error(), onlyDeadLetters) {
		c.Fatal(err)
	}
}

func (c *scene) runUntilIdle(changes ...func(*sink.Config)) error {
	c.Helper()
	ctx, cancel := context.WithTimeout(c.Context(), time.Minute)
	defer cancel()
	err := sink.Run(ctx, c.config(append(changes, func(cfg *sink.Config) { cfg.IdleTimeout = time.Millisecond })...))
	return cmp.Or(err, ctx.Err())
}

func (c *scene) awaitNoLag() {
	c.Helper()
	poll.Until(c, "the group has no lag", func() bool {
		depth, err := c.api.Depth(c.Context(), c.name, url.Values{"group": {c.group()}})
		return err == nil && depth.TotalPending == 0
	})
}

func (c *scene) group() string { return "sink." + c.name + ".t" }

func (c *scene) awaitLog(text string) {
	c.Helper()
	poll.Until(c, "the log has "+text, func() bool {
		return strings.Contains(strings.ReplaceAll(c.log.String(), `\"`, `"`), strings.ReplaceAll(text, "APP", c.name))
	})
}

// wantDeadLetters takes each dead letter as OFFSET:TEXT, where TEXT is a part of its error.
func (c *scene) wantDeadLetters(want ...string) {
	c.Helper()
	list, err := c.api.DeadLetters(c.Context(), url.Values{"queue": {c.name}, "limit": {"1000"}})
	c.must(err)
	got := map[string]string{}
	for _, letter := range list.Messages {
		got[fmt.Sprint(letter.Offset)] = letter.ErrorMessage
	}
	for _, w := range want {
		if offset, text, _ := strings.Cut(w, ":"); !strings.Contains(got[offset], text) {
			c.Errorf("the dead letter at offset %s has the error %q, want %q", offset, got[offset], text)
		}
	}
	if len(list.Messages) != len(want) {
		c.Errorf("the dead letters are %q, want %d", got, len(want))
	}
}

func (c *scene) replay() {
	c.Helper()
	_, failed, err := c.api.ReplayAllDeadLetters(c.Context(), api.ReplayRequest{Queue: c.name}, nil)
	if err != nil || failed > 0 {
		c.Fatalf("replay: %d failed, error %v", failed, err)
	}
}
