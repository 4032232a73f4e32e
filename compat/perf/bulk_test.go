//go:build bench

package perf

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
)

const bulkJobs = 10_000

// bulkQueue is a queue of jobs that were pushed one by one.
type bulkQueue struct {
	t         *testing.T
	p         *broker.Process
	dir, name string
}

// TestBulkRecovery times the four bulk commands on 10,000 jobs, for each number of partitions in PARTITIONS.
func TestBulkRecovery(t *testing.T) {
	ctx := harness.Within(t, 50*time.Minute)
	dir := broker.TempDataDir(t)
	p := harness.Start(t, broker.Config{DataDir: dir})
	for text := range strings.FieldsSeq(cmp.Or(os.Getenv("PARTITIONS"), "1 1000 10000")) {
		partitions, err := strconv.Atoi(text)
		if err != nil || partitions < 1 || partitions > bulkJobs {
			t.Fatalf("PARTITIONS: %q is no number from 1 to %d", text, bulkJobs)
		}
		for _, kind := range [][2]string{
			{"unordered", "order=none"}, {"ordered", "order=partition"}, {"key", "order=key"}, {"unique", "order=none dedupUntil=completed dedupScope=queue"},
		} {
			t.Run(kind[0]+"-"+text, func(t *testing.T) {
				q := bulkQueue{t, p, dir, kind[0] + "-" + text}
				q.run(ctx, "queue set %s --preset jobs retryDelay=1h retryDelayMax=1h "+kind[1])
				q.push(ctx, partitions, "first")
				q.settleAll(ctx, "dlq")
				q.timed(ctx, `"replayed"`, "dlq replay %s --all --error down")
				q.settleAll(ctx, "dlq")
				q.timed(ctx, `"deleted"`, "dlq purge %s --yes --error down")
				q.push(ctx, partitions, "second")
				q.settleAll(ctx, "failed")
				q.timed(ctx, `"changed"`, "job retry %s --all --error down")
				if q.name != "ordered-1" { // its limit on failing jobs would refuse the ack
					q.settleAll(ctx, "failed")
				}
				q.timed(ctx, `"changed"`, "job cancel %s --all --yes --error down")
			})
		}
	}
}

func (q bulkQueue) run(ctx context.Context, command string) string {
	args := append(strings.Fields(fmt.Sprintf(command, q.name)), "--url", "http://"+q.p.HTTP)
	output, err := exec.CommandContext(ctx, harness.Executable(q.t), args...).CombinedOutput()
	if err != nil {
		q.t.Fatalf("%s: %v: %.1000s", command, err, output)
	}
	return string(output)
}

// timed runs a command, whose output must count all jobs in a field.
func (q bulkQueue) timed(ctx context.Context, field, command string) {
	before := harness.UsedBy(q.t, q.p.PID(), q.dir).All()
	began := time.Now()
	output := q.run(ctx, command)
	took := time.Since(began)
	cpu := harness.UsedBy(q.t, q.p.PID(), q.dir).All() - before
	harness.Figure(q.t, "queen "+fmt.Sprintf(command, q.name), "%.2f s, with %.2f s of CPU time", took.Seconds(), cpu.Seconds())
	if !strings.Contains(output, fmt.Sprintf("%s:%d", field, bulkJobs)) {
		q.t.Fatalf("not all jobs were changed: %s", output[max(len(output)-500, 0):])
	}
}

// push sends no two jobs of a partition at once, so each gets a segment of its own.
func (q bulkQueue) push(ctx context.Context, partitions int, prefix string) {
	var pushers errgroup.Group
	lanes := min(partitions, 50)
	for lane := range lanes {
		pushers.Go(func() error {
			for i := lane; i < bulkJobs; i += lanes {
				id := fmt.Sprint(prefix, i)
				item := map[string]any{"queue": q.name, "partition": fmt.Sprint("tenant-", i%partitions), "transactionId": id, "key": id, "payload": i}
				if status, body, err := harness.Try(ctx, q.p, "POST", "/api/v1/push", map[string]any{"items": []any{item}}); err != nil || status >= 300 {
					return fmt.Errorf("push: status %d, %s, %w", status, body, err)
				}
			}
			return nil
		})
	}
	if err := pushers.Wait(); err != nil {
		q.t.Fatal(err)
	}
}

// settleAll pops each job once, and acknowledges it with a status.
func (q bulkQueue) settleAll(ctx context.Context, status string) {
	for left := bulkJobs; left > 0; {
		var lease struct{ Messages []map[string]any }
		harness.Call(ctx, q.t, q.p, "POST", "/api/v1/pop/queue/"+q.name+"?wait=true&batch=10000&partitions=64", nil, &lease, 200)
		for i, m := range lease.Messages {
			lease.Messages[i] = map[string]any{"transactionId": m["transactionId"], "partitionId": m["partitionId"], "leaseId": m["leaseId"], "status": status, "error": "the service is down"}
		}
		harness.Call(ctx, q.t, q.p, "POST", "/api/v1/ack/batch", map[string]any{"acknowledgments": lease.Messages}, nil, 200)
		left -= len(lease.Messages)
	}
}
