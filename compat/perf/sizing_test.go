//go:build bench

package perf

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
	"queenmq/compat/testkit/poll"
)

// sizingSite is a cluster whose CPU time is measured.
type sizingSite struct {
	*finishedSite
	brokers []*site
	mode    string
	wait    time.Duration // for a round of merging and offloading
	idle    cpuTime       // per second
}

// cpuTime is in seconds.
type cpuTime struct{ brokers, database float64 }

// TestSizing measures the CPU time of the brokers and of PostgreSQL for each storage mode, with one and
// with four brokers. SIZING_MB is the size of the stream, and ORDERS the number of jobs.
func TestSizing(t *testing.T) {
	megabytes, jobs := setting("SIZING_MB", 2), setting("ORDERS", 2*orderClients)
	modes, wait := []string{"database", "tiered", "direct"}, 12*time.Second
	if os.Getenv("SIZING_MB") == "" { // check only that the measurement works
		modes, wait = modes[:1], 10*time.Millisecond
	}
	for _, mode := range modes {
		for _, brokers := range []int{1, 4} {
			t.Run(fmt.Sprint(mode, brokers), func(t *testing.T) {
				s := startSizing(t, mode, brokers, wait)
				stream := s.cost(1000/float64(megabytes), func() { s.stream(megabytes) })
				const requestsPerJob = 3
				fixed := s.cost(1e6/float64(requestsPerJob*jobs), func() { s.jobs("fixed", jobs) })
				orders := s.cost(1e6/float64(requestsPerJob*jobs), func() { s.jobs("orders", jobs) })
				harness.Figure(t, fmt.Sprintf("`%s`, %d", mode, brokers), "%.1f + %.1f s | %.0f + %.0f ms | %.0f + %.0f ms | %.0f + %.0f %%",
					stream.brokers, stream.database, fixed.brokers, fixed.database, orders.brokers, orders.database, 100*s.idle.brokers, 100*s.idle.database)
			})
		}
	}
}

func startSizing(t *testing.T, mode string, brokers int, wait time.Duration) *sizingSite {
	s := &sizingSite{finishedSite: &finishedSite{site: site{t: t, dir: broker.TempDataDir(t)}}, mode: mode, wait: wait}
	s.args = []string{"--object-store", "file://" + broker.TempDataDir(t), "--local-retention", "1s", "--merge-after", "2s"}
	s.start()
	s.brokers = []*site{&s.site}
	for len(s.brokers) < brokers {
		s.brokers = append(s.brokers, s.another())
	}
	for _, queue := range []string{"fixed", "orders"} {
		options := map[string]any{"queue": queue, "options": map[string]any{"storage": mode}}
		harness.Call(t.Context(), t, s.p, http.MethodPost, "/api/v1/configure", options, nil, http.StatusOK)
	}
	pause(t.Context(), wait/4) // the brokers learn of each other
	s.idle = s.measured(1/(wait/3).Seconds(), func() { pause(t.Context(), wait/3) })
	return s
}

// measured returns the CPU time of run beyond that of an idle cluster, multiplied by scale.
func (s *sizingSite) measured(scale float64, run func()) cpuTime {
	now := func() (c cpuTime) {
		for _, b := range s.brokers {
			used := harness.UsedBy(s.t, b.p.PID(), s.dir)
			c.brokers, c.database = c.brokers+used.Broker.Seconds(), used.Database.Seconds()
		}
		return c
	}
	before, began := now(), time.Now()
	run()
	after, took := now(), time.Since(began).Seconds()
	return cpuTime{scale * (after.brokers - before.brokers - took*s.idle.brokers), scale * (after.database - before.database - took*s.idle.database)}
}

// cost is measured for a load and the background work that it causes.
func (s *sizingSite) cost(scale float64, load func()) cpuTime {
	return s.measured(scale, func() {
		load()
		pause(s.t.Context(), s.wait)
		poll.Within(10*time.Minute).Until(s.t, "the records have left PostgreSQL", func() bool {
			if s.mode == "database" || s.number(`SELECT count(*) FROM log_segments WHERE substr(header, 1, 2) <> '\x0301'`) == 0 {
				return true
			}
			pause(s.t.Context(), s.wait/4)
			return false
		})
	})
}

// stream produces records of 1 KB of random bytes to 12 partitions, while one consumer reads them.
func (s *sizingSite) stream(megabytes int) {
	ctx, records := harness.Within(s.t, 10*time.Minute), 1000*megabytes
	producer := harness.Kafka(s.t, s.p, kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.DefaultProduceTopic("stream"))
	defer producer.Close()
	if _, err := kadm.NewClient(producer).CreateTopic(ctx, 12, 1, map[string]*string{"queen.storage": &s.mode}, "stream"); err != nil {
		s.t.Fatal(err)
	}
	consumer := harness.Kafka(s.t, s.p, kgo.ConsumeTopics("stream"))
	defer consumer.Close()
	var wg sync.WaitGroup
	wg.Go(func() {
		for read := 0; read < records && ctx.Err() == nil; {
			read += consumer.PollFetches(ctx).NumRecords()
		}
	})
	values := make([]byte, 4<<20)
	_, _ = rand.Read(values) // it never fails
	for i := range records {
		at := i * 1000 % (len(values) - 1000)
		producer.Produce(ctx, kgo.SliceRecord(values[at:at+1000]), func(_ *kgo.Record, err error) {
			if err != nil {
				s.t.Error(err)
			}
		})
	}
	wg.Wait()
}

// jobs pushes, pops and acknowledges n messages, each in a request of its own, through all brokers.
func (s *sizingSite) jobs(queue string, n int) {
	l := orderLoad{finishedSite: s.finishedSite, pushAt: s.brokers, popAt: s.brokers, queue: queue, fixed: queue == "fixed"}
	var wg sync.WaitGroup
	wg.Go(func() { l.rate(n, l.push) })
	l.rate(n, l.worker(1))
	wg.Wait()
}
