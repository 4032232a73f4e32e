//go:build bench

package perf

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
)

// finishedSite measures one size of TestFinishedPartitions.
type finishedSite struct {
	site
	span   time.Duration // of each measurement of background work
	report func(measure, result string)

	binary   string // empty for the current code
	args     []string
	backlog  bool           // a stopped group keeps all messages
	sessions chan *pgx.Conn // of clients that publish from SQL
}

// TestFinishedPartitions measures what a queue costs whose partitions each had one message, which
// a group completed and retention deleted. FINISHED lists the numbers of partitions, and each gets
// its own database. Without FINISHED the run is small and checks only that the measurement works.
func TestFinishedPartitions(t *testing.T) {
	steps, span := strings.Fields(os.Getenv("FINISHED")), 20*time.Second
	if len(steps) == 0 {
		steps, span = []string{strconv.Itoa(finishedReal + 100)}, 5*time.Millisecond
	}
	var measures []string
	results := map[string][]string{}
	for _, step := range steps {
		n, err := strconv.Atoi(step)
		if err != nil || n < 1 {
			t.Fatalf("FINISHED: %q is not a number of partitions", step)
		}
		t.Run(step, func(t *testing.T) {
			s := &finishedSite{site: site{t: t, dir: broker.TempDataDir(t)}, span: span}
			s.report = func(measure, result string) {
				t.Logf("%s: %s", measure, result)
				if results[measure] == nil {
					measures = append(measures, measure)
				}
				results[measure] = append(results[measure], result)
			}
			s.measure(n)
		})
	}
	t.Log("Elapsed time, with the CPU time of the broker + PostgreSQL in parentheses, for", steps)
	for _, m := range measures {
		harness.Figure(t, m, "%s", strings.Join(results[m], " | "))
	}
}

func (s *finishedSite) measure(n int) {
	s.start()
	empty := s.tableBytes()
	s.finishPartitions(n)
	grown := s.tableBytes() - empty
	s.report("Tables and indexes", fmt.Sprintf("%.1f MB, %d B per partition", float64(grown)/1e6, grown/int64(n)))

	if err := s.p.Stop(time.Minute); err != nil {
		s.t.Fatal(err)
	}
	began := time.Now()
	s.start()
	s.report("Start of the broker and PostgreSQL", time.Since(began).Round(time.Millisecond).String())
	s.memory("Broker RSS after the start")
	s.background("Idle")

	s.clients()
	s.memory("Broker RSS after pushes and pops")
	s.waitingPop()
	s.operators()
	s.memory("Broker RSS at the end")
	s.timed("First pop of a new group", s.request(http.MethodGet, "/api/v1/pop/queue/"+finishedQueue+"?consumerGroup=new", nil, ""))
	s.deletion(n)
}

func (s *finishedSite) start() {
	s.p = s.launch(broker.Config{DataDir: s.dir})
	s.db = harness.Database(s.t.Context(), s.t, s.dir)
}

// another starts a further broker on the database.
func (s *finishedSite) another(env ...string) *site {
	pg, err := broker.Postgres(s.dir)
	if err != nil {
		s.t.Fatal(err)
	}
	return &site{t: s.t, p: s.launch(broker.Config{DataDir: broker.TempDataDir(s.t), DatabaseURL: pg.URL(), Env: env})}
}

func (s *finishedSite) launch(cfg broker.Config) *broker.Process {
	cfg.Binary, cfg.Args = s.binary, s.args
	return harness.Start(s.t, cfg)
}

// clients measures producers and workers. The first request of a kind fills the broker's caches.
func (s *finishedSite) clients() {
	const pop = "/api/v1/pop/queue/" + finishedQueue + "?autoAck=true&consumerGroup="
	push := func(queue, partition string) func() error {
		body := fmt.Appendf(nil, `{"items":[{"queue":%q,"partition":%q,"payload":{}}]}`, queue, partition)
		return s.request(http.MethodPost, "/api/v1/push", body, `"queued"`)
	}
	s.timed("First push", push(finishedQueue, "new-1"))
	s.timed("First pop", s.request(http.MethodGet, pop+finishedGroup, nil, "new-1"))
	s.timed("Later push to a new partition", push(finishedQueue, "new-2"))
	s.timed("Later pop", s.request(http.MethodGet, pop+finishedGroup, nil, "new-2"))
	s.timed("First push to another queue", push("other", "Default"))
	s.timed("Push to the large queue after that", push(finishedQueue, "new-3"))
	s.configure("other", finishedGroup)
	s.timed("Retention of that queue's completed message", func() error {
		err := s.request(http.MethodGet, "/api/v1/pop/queue/other?autoAck=true&consumerGroup="+finishedGroup, nil, "Default")()
		for err == nil && s.number(`SELECT start_offset FROM log_partitions WHERE queue_id = (SELECT id FROM queues WHERE name = 'other')`) == 0 {
			pause(s.t.Context(), 100*time.Millisecond)
		}
		return err
	})
}

// waitingPop measures the scans that a long poll causes.
func (s *finishedSite) waitingPop() {
	ctx, cancel := context.WithCancel(s.t.Context())
	var wg sync.WaitGroup
	wg.Go(func() {
		_, _, _ = s.asks(ctx, costHTTP, http.MethodGet, "/api/v1/pop/queue/"+finishedQueue+"?wait=true&timeout=600000&consumerGroup="+finishedGroup, nil)
	})
	s.background("Idle with a waiting pop")
	cancel()
	wg.Wait()
}

// operators measures monitoring and administration.
func (s *finishedSite) operators() {
	scrape := s.request(http.MethodGet, "/metrics", nil, `topic="`+finishedQueue+`"`)
	s.timed("Scrapes until /metrics has topics", func() error {
		for began := time.Now(); ; pause(s.t.Context(), 100*time.Millisecond) {
			if err := scrape(); err == nil || time.Since(began) > 3*time.Minute {
				return err
			}
		}
	})
	s.timed("Next scrape", scrape)
	s.timed("Kafka Metadata of all topics", func() error {
		client := harness.Kafka(s.t, s.p)
		defer client.Close()
		response, err := kmsg.NewPtrMetadataRequest().RequestWith(harness.Within(s.t, time.Minute), client)
		if err != nil {
			return err
		}
		for _, topic := range response.Topics {
			err = cmp.Or(err, kerr.ErrorForCode(topic.ErrorCode))
		}
		return err
	})
	for _, page := range []string{"", "topics", "topic?topic=" + finishedQueue, "topic/partitions?topic=" + finishedQueue, "groups", "group?group=" + finishedGroup} {
		s.timed("Console /"+page, s.request(http.MethodGet, "/console/"+page, nil, ""))
	}
	for _, command := range []string{"get", "depth"} {
		s.timed("queen queue "+command, s.command("", "queue", command, finishedQueue))
	}
	s.timed("queen find", s.command(`"order-0000000"`, "find", finishedQueue, "order-0000000-paid"))
	s.timed("queen group seek --to-end", s.command(`"new-3"`, "group", "seek", finishedGroup, finishedQueue, "--to-end"))
	s.timed("queen group seek --to-time", s.command(`"new-3"`, "group", "seek", finishedGroup, finishedQueue, "--to-time=-1h"))
	s.timed("Seek over HTTP without pages", s.request(http.MethodPost,
		"/api/v1/consumer-groups/"+finishedGroup+"/queues/"+finishedQueue+"/seek", []byte(`{"toEnd":true}`), `"new-3"`))
	s.timed("queen queue purge", s.command(`"new-3"`, "queue", "purge", finishedQueue, "--yes"))
}

// command returns a function that runs the CLI, which must succeed with want in its output.
func (s *finishedSite) command(want string, args ...string) func() error {
	return func() error {
		out, err := exec.CommandContext(s.t.Context(), harness.Executable(s.t), append(args, "--url", "http://"+s.p.HTTP)...).CombinedOutput()
		if err != nil {
			return fmt.Errorf("%w: %.200s", err, out)
		}
		if !bytes.Contains(out, []byte(want)) {
			return fmt.Errorf("the output lacks %s: %.200s", want, out)
		}
		return nil
	}
}

// deletion deletes the queue, and watches the broker remove its rows for a limited time.
func (s *finishedSite) deletion(n int) {
	s.timed("Delete the queue", s.request(http.MethodDelete, "/api/v1/resources/queues/"+finishedQueue, nil, ""))
	before := harness.UsedBy(s.t, s.p.PID(), s.dir)
	left := int64(n)
	for left > 0 && time.Since(before.At) < 3*s.span {
		pause(s.t.Context(), s.span/4)
		left = s.number(`SELECT count(*) FROM log_partitions WHERE name LIKE 'order-%'`)
	}
	after := harness.UsedBy(s.t, s.p.PID(), s.dir)
	s.report("Removal of its rows", fmt.Sprintf("%d partitions left after %s (%s)",
		left, after.At.Sub(before.At).Round(time.Second), after.Database-before.Database))
}

// request returns a function that sends a request, which must succeed with want in its response.
func (s *finishedSite) request(method, path string, body []byte, want string) func() error {
	return func() error {
		status, text, err := s.asks(harness.Within(s.t, 2*time.Minute), costHTTP, method, path, body)
		if err == nil && (status >= 300 || !bytes.Contains(text, []byte(want))) {
			return fmt.Errorf("status %d: %.200q", status, text)
		}
		return err
	}
}

// timed reports the time of one operation. In a large queue a failure is a result, so it fails
// only the small run.
func (s *finishedSite) timed(measure string, operation func() error) {
	before := harness.UsedBy(s.t, s.p.PID(), s.dir)
	err := operation()
	took := time.Since(before.At).Round(time.Millisecond)
	after := harness.UsedBy(s.t, s.p.PID(), s.dir)
	result := fmt.Sprintf("%s (%s + %s)", took, after.Broker-before.Broker, after.Database-before.Database)
	if err != nil {
		result = "fails after " + result
		s.t.Logf("%s: %v", measure, err)
		if os.Getenv("FINISHED") == "" {
			s.t.Fail()
		}
	}
	s.report(measure, result)
}

// background reports the CPU use and the SQL load while no request arrives.
func (s *finishedSite) background(measure string) {
	counters := func() (statements, buffers int64) {
		const from = ` FROM pg_stat_database WHERE datname = current_database()`
		return s.number(`SELECT xact_commit` + from), s.number(`SELECT blks_hit + blks_read` + from)
	}
	pause(s.t.Context(), s.span/2) // an idle backend reports its counters within 10 s
	statements, buffers := counters()
	before := harness.UsedBy(s.t, s.p.PID(), s.dir)
	pause(s.t.Context(), s.span)
	after := harness.UsedBy(s.t, s.p.PID(), s.dir)
	statementsAfter, buffersAfter := counters()
	seconds := after.At.Sub(before.At).Seconds()
	s.report(measure, fmt.Sprintf("%.1f + %.1f %% of a core, %.0f statements/s, %.0f buffers/s",
		100*(after.Broker-before.Broker).Seconds()/seconds, 100*(after.Database-before.Database).Seconds()/seconds,
		float64(statementsAfter-statements)/seconds, float64(buffersAfter-buffers)/seconds))
}

func (s *finishedSite) memory(measure string) {
	now, peak := harness.ResidentMB(s.t, s.p.PID())
	s.report(measure, fmt.Sprintf("%d MB, peak %d MB", now, peak))
}
