//go:build bench

package perf

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
	"queenmq/queen/client"
)

// tenantSite is three brokers on one database, with Go workers that are spread over them.
type tenantSite struct {
	*testing.T
	ctx     context.Context
	dir     string
	brokers []*broker.Process
	queues  int
	order   string // of the queues that are measured
}

type options = map[string]any

// TestTenants measures the limits on rates and partitions, in the handlers.
func TestTenants(t *testing.T) {
	s := &tenantSite{ctx: harness.Within(t, time.Hour), dir: broker.TempDataDir(t)}
	s.brokers = []*broker.Process{harness.Start(t, broker.Config{DataDir: s.dir}), harness.Second(t, s.dir), harness.Second(t, s.dir)}
	for name, measure := range map[string]func(){"rate": s.rates, "delay": s.delays, "unreached": s.unreached} {
		for _, order := range []string{"none", "partition"} {
			t.Run(name+"/"+order, func(t *testing.T) {
				s.T, s.order = t, order
				measure()
			})
		}
	}
}

// create returns a new job queue that has jobs for each tenant.
func (s *tenantSite) create(limits options, tenants, jobs int) string {
	s.queues++
	queue := fmt.Sprint("tenants-", s.queues)
	harness.Call(s.ctx, s.T, s.brokers[0], "POST", "/api/v1/configure", options{"queue": queue, "preset": "jobs", "options": options{"order": s.order}}, nil, http.StatusOK)
	harness.Call(s.ctx, s.T, s.brokers[0], "POST", "/api/v1/configure", options{"queue": queue, "options": limits}, nil, http.StatusOK)
	items := make([]harness.Item, tenants*jobs)
	for i := range items {
		items[i] = harness.Item{Queue: queue, Partition: fmt.Sprint("tenant-", i/jobs), Payload: i}
	}
	for part := range slices.Chunk(items, 1000) {
		harness.Push(s.ctx, s.T, s.brokers[0], part...)
	}
	return queue
}

// work runs workers until stop, which also deletes the queue.
func (s *tenantSite) work(queue string, workers, concurrency int, handle func(*client.Job)) (stop func()) {
	ctx, cancel := context.WithCancel(s.ctx)
	var running sync.WaitGroup
	for i := range workers {
		cfg := client.WorkerConfig{URLs: []string{"http://" + s.brokers[i%len(s.brokers)].HTTP}, Queue: queue, Concurrency: concurrency, Order: s.order}
		w, err := client.NewWorker(cfg, func(_ context.Context, job *client.Job) error {
			handle(job)
			return nil
		})
		if err != nil {
			s.Fatal(err)
		}
		running.Go(func() {
			if err := w.Run(ctx); err != nil {
				s.Error(err)
			}
		})
	}
	return func() {
		cancel()
		running.Wait()
		harness.Call(s.ctx, s.T, s.brokers[0], "DELETE", "/api/v1/resources/queues/"+queue, nil, nil, http.StatusOK)
		pause(s.ctx, 2*time.Second) // its rows are deleted in the background
	}
}

func (s *tenantSite) databaseTime() time.Duration {
	return harness.UsedBy(s.T, s.brokers[0].PID(), s.dir).Database
}

// mostInASecond returns the highest number of times in any second.
func mostInASecond(times []time.Time) (most int) {
	slices.SortFunc(times, time.Time.Compare)
	first := 0
	for last := range times {
		for times[last].Sub(times[first]) >= time.Second {
			first++
		}
		most = max(most, last-first+1)
	}
	return most
}

// rates gives quick jobs a backlog. Every 50th job takes 600 ms, and so holds up those that a worker has leased ahead.
func (s *tenantSite) rates() {
	const span = 10 * time.Second
	for _, c := range []struct {
		option                 string
		rate, tenants, workers int
	}{
		{"maxRate", 10, 10, 3},
		{"maxRate", 10, 10, 90},
		{"maxRate", 10, 10_000, 3},
		{"maxRate", 10, 10_000, 90},
		{"maxRate", 500, 100, 9},
		{"maxRatePerPartition", 1, 10, 3},
		{"maxRatePerPartition", 1, 500, 9},
	} {
		allowed := c.rate
		if c.option == "maxRatePerPartition" {
			allowed *= c.tenants
		}
		queue := s.create(options{c.option: fmt.Sprint(c.rate, "/s")}, c.tenants, 20*allowed/c.tenants+2)
		var mu sync.Mutex
		var started atomic.Int64
		starts := map[string][]time.Time{}
		stop := s.work(queue, c.workers, 8, func(job *client.Job) {
			now, key := time.Now(), strings.Repeat(job.Partition, strings.Count(c.option, "Partition"))
			mu.Lock()
			starts[key] = append(starts[key], now)
			mu.Unlock()
			if started.Add(1)%50 == 0 {
				pause(s.ctx, 600*time.Millisecond)
			}
		})
		pause(s.ctx, 4*time.Second)
		jobs, cpu := started.Load(), s.databaseTime()
		pause(s.ctx, span)
		jobs, cpu = started.Load()-jobs, s.databaseTime()-cpu
		stop()
		most := 0
		for _, times := range starts {
			most = max(most, mostInASecond(times))
		}
		s.Logf("%s=%d/s, %d tenants, %d workers: %.2f of the rate, at most %d in a second, PostgreSQL uses %.1f %% of a core",
			c.option, c.rate, c.tenants, c.workers, float64(jobs)/span.Seconds()/float64(allowed), most, 100*cpu.Seconds()/span.Seconds())
	}
}

// delays gives one tenant 20,000 jobs of 20 ms, and pushes single jobs for the others.
func (s *tenantSite) delays() {
	const probes = 300
	for _, limits := range []options{{"maxLeasedPerPartition": 2}, {"maxRatePerPartition": "50/s"}} {
		for _, tenants := range []int{10, 10_000} {
			queue := s.create(limits, tenants, 1)
			for range 20 {
				harness.Push(s.ctx, s.T, s.brokers[0], slices.Repeat([]harness.Item{{Queue: queue, Partition: "flood", Payload: 0}}, 1000)...)
			}
			started := make(chan time.Time, tenants)
			stop := s.work(queue, 3, 4, func(job *client.Job) {
				if job.Partition == "flood" {
					pause(s.ctx, 20*time.Millisecond)
				} else {
					started <- time.Now()
				}
			})
			for range tenants {
				<-started
			}
			var delays []time.Duration
			for i := range probes {
				pause(s.ctx, 13*time.Millisecond)
				began := time.Now()
				harness.Push(s.ctx, s.T, s.brokers[i%len(s.brokers)], harness.Item{Queue: queue, Partition: fmt.Sprint("tenant-", i*37%tenants), Payload: i})
				delays = append(delays, (<-started).Sub(began).Round(100*time.Microsecond))
			}
			stop()
			slices.Sort(delays)
			s.Logf("%v, %d tenants: from push to start %v, p99 %v, at most %v", limits, tenants, delays[probes/2], delays[probes*99/100], delays[probes-1])
		}
	}
}

// unreached compares the time for a backlog of empty jobs with and without limits.
func (s *tenantSite) unreached() {
	for _, c := range []struct{ tenants, jobs int }{{1, 60_000}, {10, 6000}, {10_000, 1}} {
		rate := func(limits options) float64 {
			var left atomic.Int64
			left.Store(int64(c.tenants * c.jobs))
			queue, done := s.create(limits, c.tenants, c.jobs), make(chan struct{})
			began := time.Now()
			defer s.work(queue, 3, 8, func(*client.Job) {
				if left.Add(-1) == 0 {
					close(done)
				}
			})()
			<-done
			return float64(c.tenants*c.jobs) / time.Since(began).Seconds()
		}
		all := options{"maxRate": "1000000/s", "maxRatePerPartition": "1000000/s", "maxLeasedPerPartition": 10_000}
		var ratios, plain []float64
		for range setting("ROUNDS", 3) {
			a, b, c, d := rate(options{}), rate(all), rate(all), rate(options{})
			ratios, plain = append(ratios, (b+c)/(a+d)), append(plain, (a+d)/2)
		}
		s.Logf("%d tenants with %d jobs each: %.0f jobs/s without limits, and %.2f of that with all three (rounds: %.2f)", c.tenants, c.jobs, median(plain), median(ratios), ratios)
	}
}
