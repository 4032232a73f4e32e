//go:build release

package client_test

import (
	"context"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"queenmq/queen/client"
)

func TestWorkerCompletesEveryJobAndBatchesItsAcks(t *testing.T) {
	forEachKind(t, func(t *testing.T, c *cluster, kind groupKind) {
		const n, concurrency = 2000, 4
		c.fill(n, 10)
		var batched atomic.Bool
		url := c.gateway(func(r *request) {
			batched.CompareAndSwap(false, strings.Count(r.body, "completed") > 1)
			if r.hasAcks() && r.URL.Query().Has("wait") {
				t.Error("a long poll carries acks")
			}
			r.pass()
		})
		var mu sync.Mutex
		runs, next, active := map[string]int{}, map[string]int64{}, 0
		c.start(client.WorkerConfig{URLs: []string{url}, Unordered: kind.unordered, Concurrency: concurrency}, func(_ context.Context, job *client.Job) error {
			mu.Lock()
			active++
			if active > concurrency || !kind.unordered && job.Offset != next[job.Partition] {
				t.Errorf("%d handlers run; offset %d follows %d", active, job.Offset, next[job.Partition]-1)
			}
			mu.Unlock()
			runtime.Gosched()
			mu.Lock()
			defer mu.Unlock()
			runs[job.ID]++
			next[job.Partition]++
			active--
			return nil
		}).drain()
		for id, times := range runs {
			if times != 1 {
				t.Errorf("job %s ran %d times", id, times)
			}
		}
		want(t, "2000 true", len(runs), batched.Load())
	})
}
