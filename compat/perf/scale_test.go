//go:build long

package perf

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
	"queenmq/compat/internal/suite"
)

// scaleSizes sets the size of TestScale.
type scaleSizes struct {
	topics, partitions, consumers int
	rest, measured                time.Duration
	holds                         bool // enforce the latency and CPU limits
}

// scale returns small sizes, or the full ones if COMPAT_SCALE=1 (make bench NAME=scale-kafka).
func scale() scaleSizes {
	if os.Getenv("COMPAT_SCALE") == "" {
		return scaleSizes{topics: 100, partitions: 100, consumers: 50, rest: 100 * time.Millisecond, measured: 100 * time.Millisecond}
	}
	return scaleSizes{topics: 10_000, partitions: 10_000, consumers: 1000, rest: 10 * time.Second, measured: time.Minute, holds: true}
}

// The limits that a full-size run enforces.
const (
	metadataWithin = 200 * time.Millisecond
	idleCores      = 0.10 // of one core, user and system
)

// TestScale tests many topics, many partitions, and many idle consumers.
func TestScale(t *testing.T) {
	size := scale()
	dir := broker.TempDataDir(t)
	p := harness.Start(t, broker.Config{DataDir: dir})
	before := gauge(t, p, "go_memstats_next_gc_bytes")
	wide := "scale-wide"
	harness.OnAddr(t, p.Kafka, 10*time.Minute, func(_ context.Context, k *suite.T) {
		w := k.Control()
		made := time.Now()
		makeTopics(w, suite.NewTopic(wide, int32(size.partitions)))
		one := time.Since(made)
		for i := 0; i < size.topics; i += 500 {
			var ts []kmsg.CreateTopicsRequestTopic
			for j := i; j < min(i+500, size.topics); j++ {
				ts = append(ts, suite.NewTopic(fmt.Sprintf("scale-%05d", j), 1))
			}
			makeTopics(w, ts...)
		}
		t.Logf("one topic of %d partitions made in %s, %d topics in %s", size.partitions, one.Round(time.Millisecond), size.topics, (time.Since(made) - one).Round(time.Millisecond))
	})
	for _, c := range []struct {
		what       string
		topics     []string
		partitions int
	}{
		{fmt.Sprintf("all %d topics", size.topics+1), nil, size.topics + size.partitions},
		{fmt.Sprintf("one topic of %d partitions", size.partitions), []string{wide}, size.partitions},
	} {
		harness.OnAddr(t, p.Kafka, 10*time.Minute, func(_ context.Context, k *suite.T) {
			took, bytes := metadataTakes(k, c.topics, c.partitions)
			t.Logf("Metadata of %s: %s, %d KiB", c.what, took.Round(100*time.Microsecond), bytes>>10)
			if size.holds && took > metadataWithin {
				t.Errorf("Metadata of %s took %s, promised are %s", c.what, took, metadataWithin)
			}
		})
	}
	// The garbage collector's target is twice the live heap.
	all := size.topics + size.partitions
	t.Logf("about %d bytes of memory for each of %d partitions", int(max(0, gauge(t, p, "go_memstats_next_gc_bytes")-before)/2)/all, all)
	idleConsumers(t, p, dir, size, wide)
}

func makeTopics(w *suite.Wire, ts ...kmsg.CreateTopicsRequestTopic) {
	req := suite.CreateTopicsRequest(false, ts...)
	req.TimeoutMillis = 300_000
	for _, rt := range suite.Ask[*kmsg.CreateTopicsResponse](w, req, w.T.Max(kmsg.CreateTopics, suite.Newest)).Topics {
		if rt.ErrorCode != 0 {
			w.T.Fatalf("create %s: %s", rt.Topic, suite.CodeName(rt.ErrorCode))
		}
	}
}

// metadataTakes measures a Metadata request for some topics, or all, up to the last byte of the
// response. It returns the best of ten attempts, because the machine may be busy.
func metadataTakes(t *suite.T, topics []string, partitions int) (best time.Duration, bytes int) {
	w := t.Dial()
	v := t.Max(kmsg.Metadata, suite.Newest)
	for i := range 10 {
		req := kmsg.NewPtrMetadataRequest()
		for _, name := range topics {
			req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
		}
		start := time.Now()
		body := w.Next(w.Send(req, v))
		took := time.Since(start)
		if i == 0 {
			got, err := suite.Decode(body, req)
			t.Must(err, "decode")
			n := 0
			for _, mt := range got.(*kmsg.MetadataResponse).Topics {
				t.WantCode("topic", mt.ErrorCode, 0)
				n += len(mt.Partitions)
			}
			if n != partitions {
				t.Fatalf("%d partitions, want %d", n, partitions)
			}
			best = took
		}
		best, bytes = min(best, took), len(body)
	}
	return best, bytes
}

// idleConsumers measures the cost of consumers that poll empty partitions, using fetch sessions and
// the default maximum wait.
func idleConsumers(t *testing.T, p *broker.Process, dir string, size scaleSizes, topicName string) {
	var polls atomic.Int64
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var ready, all sync.WaitGroup
	ready.Add(size.consumers)
	tp := suite.Topic{Name: topicName}
	var v int16
	harness.On(t, p, func(_ context.Context, k *suite.T) {
		md, err := k.Admin().Metadata(k.Context(), topicName)
		k.Must(err, "metadata")
		tp.ID, v = [16]byte(md.Topics[topicName].ID), k.Max(kmsg.Fetch, suite.Newest)
	})
	dialing := make(chan struct{}, 20)
	for i := range size.consumers {
		all.Go(func() {
			once := sync.OnceFunc(ready.Done)
			defer once()
			r := suite.RunSteps(t.Context(), []string{p.Kafka}, nil, 10*time.Minute, func(_ context.Context, k *suite.T) {
				dialing <- struct{}{}
				w := k.Dial()
				<-dialing
				id := k.Session(w, tp, v, int32(i%size.partitions))
				for turn := int32(1); ctx.Err() == nil; turn++ {
					req := suite.FetchRequest(tp, suite.FetchSpec{MaxWait: 500 * time.Millisecond, MinBytes: 1, MaxBytes: 50 << 20, Session: id, Turn: turn})
					if got := suite.Ask[*kmsg.FetchResponse](w, req, v); got.ErrorCode != 0 || suite.PartitionsIn(got) != 0 {
						k.Fatalf("an idle poll answered %s with %d partitions", suite.CodeName(got.ErrorCode), suite.PartitionsIn(got))
					}
					polls.Add(1)
					once()
				}
			})
			if r.Failed || r.Skipped {
				t.Error(r.Detail)
			}
		})
	}
	ready.Wait()
	wait(t, size.rest)
	db := harness.Database(t.Context(), t, dir)
	before := readIdle(t, p, db, &polls)
	// Wait for two polls per consumer on average, however busy the machine is.
	wait(t, size.measured)
	for polls.Load() < before.polls+2*int64(size.consumers) {
		wait(t, 100*time.Millisecond)
	}
	after := readIdle(t, p, db, &polls)
	stop()
	all.Wait()
	took := after.at.Sub(before.at).Seconds()
	n := after.polls - before.polls
	statements := after.statements - before.statements
	cores := (after.cpu - before.cpu) / took
	t.Logf("%d idle consumers: %d polls in %.1f s, %.1f %% of a core, %d statements of the database, %.0f reads of logs",
		size.consumers, n, took, 100*cores, statements, after.reads-before.reads)
	if reads := after.reads - before.reads; reads > float64(size.consumers) {
		t.Errorf("%.0f reads of the database by %d polls: they are to be answered from memory", reads, n)
	}
	if !size.holds {
		return
	}
	if statements > n/10 {
		t.Errorf("%d statements for %d polls", statements, n)
	}
	if cores > idleCores {
		t.Errorf("idle consumers take %.1f %% of a core, promised are %.0f %%", 100*cores, 100*idleCores)
	}
}

// wait sleeps for d. The tests use it for measurement intervals.
func wait(t *testing.T, d time.Duration) {
	t.Helper()
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-t.Context().Done():
		t.Fatal(t.Context().Err())
	}
}

// idle is a snapshot of the cumulative usage counters.
type idle struct {
	at         time.Time
	polls      int64
	cpu        float64 // seconds, user and system
	reads      float64 // partition reads that went to the database
	statements int64   // transactions, each of which is one statement
}

func readIdle(t *testing.T, p *broker.Process, db *pgx.Conn, polls *atomic.Int64) idle {
	t.Helper()
	i := idle{at: time.Now(), polls: polls.Load(), cpu: gauge(t, p, "process_cpu_seconds_total"), reads: gauge(t, p, "queen_store_reads_total")}
	if err := db.QueryRow(t.Context(), "SELECT xact_commit FROM pg_stat_database WHERE datname = current_database()").Scan(&i.statements); err != nil {
		t.Fatal(err)
	}
	return i
}

// gauge reads one metric of a broker.
func gauge(t *testing.T, p *broker.Process, name string) float64 {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+p.HTTP+"/metrics/prometheus", nil)
	if err != nil {
		t.Fatal(err)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(body)) {
		if text, ok := strings.CutPrefix(line, name+" "); ok {
			v, err := strconv.ParseFloat(strings.TrimSpace(text), 64)
			if err != nil {
				t.Fatal(err)
			}
			return v
		}
	}
	t.Fatalf("no metric %s", name)
	return 0
}
