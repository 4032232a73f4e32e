//go:build bench

package perf

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
	"queenmq/queen/client"
)

// The worker is alone in this process, so the live heap is its memory.
func TestWorkerMemoryDoesNotGrowWithTheBacklog(t *testing.T) {
	most, err := strconv.Atoi(cmp.Or(os.Getenv("WORKER_BACKLOG"), "1000000"))
	if err != nil || most < 10_000 {
		t.Fatal("WORKER_BACKLOG must be a number of at least 10000")
	}
	ctx := harness.Within(t, 25*time.Minute)
	urls := []string{"http://" + harness.Start(t, broker.Config{DataDir: broker.TempDataDir(t)}).HTTP}
	for _, jobs := range []int{most / 100, most / 10, most} {
		queue := fmt.Sprint("backlog-", jobs)
		fillBacklog(ctx, t, urls, queue, jobs)
		peak := workOff(ctx, t, urls, queue, jobs)
		harness.Figure(t, fmt.Sprintf("Live heap of a worker with 32 handlers, backlog of %d jobs", jobs), "%.1f MB", float64(peak)/1e6)
		if peak > 16<<20 {
			t.Errorf("the worker held %d bytes", peak)
		}
	}
}

func fillBacklog(ctx context.Context, t *testing.T, urls []string, queue string, jobs int) {
	t.Helper()
	p, err := client.NewProducer(client.ProducerConfig{URLs: urls, BufferBytes: 1 << 20})
	m := client.Message{Queue: queue, Payload: []byte(`"` + strings.Repeat("x", 98) + `"`)}
	for i := 0; err == nil && i < jobs; i++ {
		_, err = p.Send(ctx, m)
	}
	if err == nil {
		err = p.Close(ctx)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// workOff runs all jobs and returns the largest of 20 samples of the live heap.
func workOff(ctx context.Context, t *testing.T, urls []string, queue string, jobs int) (peak uint64) {
	t.Helper()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var mu sync.Mutex
	done := 0
	w, err := client.NewWorker(client.WorkerConfig{URLs: urls, Queue: queue, Group: "g", Unordered: true, Concurrency: 32}, func(context.Context, *client.Job) error {
		mu.Lock()
		defer mu.Unlock()
		done++
		if done%(jobs/20) == 0 {
			var stats runtime.MemStats
			runtime.GC()
			runtime.ReadMemStats(&stats)
			peak = max(peak, stats.HeapAlloc)
		}
		if done == jobs {
			stop()
		}
		return nil
	})
	if err == nil {
		err = w.Run(ctx)
	}
	if err != nil || done < jobs {
		t.Fatalf("%d of %d jobs ran: %v", done, jobs, err)
	}
	return peak
}
