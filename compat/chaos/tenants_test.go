//go:build long

package chaos

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"time"
)

const (
	tenantsQueue = "tenants"
	tenantCount  = 3
	// The rates have a period of several seconds, so that the duration of a pop hides little of it.
	tenantsPeriod               = 4 * time.Second
	tenantsRate, tenantRate     = 12, 6
	tenantLeases, tenantBacklog = 2, 8
	tenantsLease                = 3 * time.Second // the shortest
)

// tenants runs workers that would exceed maxRate, maxRatePerPartition and maxLeasedPerPartition. Tenant 0 has most of the jobs.
type tenants struct {
	*scenario

	mu        sync.Mutex
	pushed    int                        // guarded by mu
	runs      map[string][]tenantRun     // by kind of group; guarded by mu
	delivered map[string]map[string]bool // by kind of group and id; guarded by mu
}

// tenantRun is one delivery. PostgreSQL has leased it at some time during its pop.
type tenantRun struct {
	tenant string
	pop    interval
	ended  time.Time // it was leased at least until then
}

func startTenants(s *scenario) workload {
	w := &tenants{scenario: s, runs: map[string][]tenantRun{}, delivered: map[string]map[string]bool{}}
	s.createTopic(tenantsQueue, tenantCount, fields{"queen.dedup.window.seconds": "86400"}, fields{
		"maxRate": fmt.Sprint(tenantsRate, "/", tenantsPeriod), "maxRatePerPartition": fmt.Sprint(tenantRate, "/", tenantsPeriod),
		"maxLeasedPerPartition": tenantLeases, "retryLimit": 100, "retryDelay": 0, "maxDeliveries": 0,
	})
	for kind := range httpGroups {
		w.delivered[kind] = map[string]bool{}
	}
	s.write(200*time.Millisecond, w.pushNext)
	for kind := range httpGroups {
		for range 3 {
			s.consume(200*time.Millisecond, func(r *rand.Rand) error { return w.work(kind, r) })
		}
	}
	return workload{progress: w.slowest, check: w.check}
}

func (w *tenants) slowest() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return min(len(w.delivered["ordered"]), len(w.delivered["unordered"]))
}

func (w *tenants) pushNext(r *rand.Rand) error {
	n := w.pushed // only this goroutine changes it
	if n-w.slowest() >= tenantBacklog {
		return nil
	}
	_, err := w.push(tenantsQueue, fmt.Sprint(max(r.IntN(tenantCount+2)-2, 0)), fmt.Sprint("job-", n))
	w.mu.Lock()
	defer w.mu.Unlock()
	w.pushed++
	return err
}

func (w *tenants) work(kind string, r *rand.Rand) error {
	var popped struct{ Messages []received }
	group, began := "tenants-"+kind, time.Now()
	err := w.call(http.MethodPost, fmt.Sprintf("pop/queue/%s?consumerGroup=%s&batch=3&partitions=2&wait=true&timeout=200%s",
		tenantsQueue, group, httpGroups[kind]+w.leaseParameter(tenantsLease)), nil, &popped)
	if len(popped.Messages) == 0 {
		return err
	}
	pop := interval{began, time.Now()}
	wait(w.ctx, r, 1500*time.Millisecond)
	var acks []fields
	w.mu.Lock()
	for _, m := range popped.Messages {
		w.runs[kind] = append(w.runs[kind], tenantRun{m.Partition, pop, began.Add(min(time.Since(began), tenantsLease))})
		w.delivered[kind][m.TransactionID] = true
		status := []string{"completed", "completed", "completed", "failed"}[r.IntN(4)]
		acks = append(acks, fields{"transactionId": m.TransactionID, "partitionId": m.PartitionID, "leaseId": m.LeaseID, "status": status})
	}
	w.mu.Unlock()
	return w.call(http.MethodPost, "ack/batch", fields{"consumerGroup": group, "acknowledgments": acks}, nil)
}

// tenantViolations finds the runs that certainly exceeded a limit.
func tenantViolations(kind string, runs []tenantRun) (found []string) {
	count := func(match func(tenantRun) bool) int {
		return len(slices.DeleteFunc(slices.Clone(runs), func(r tenantRun) bool { return !match(r) }))
	}
	for _, first := range runs {
		inPeriod := func(r tenantRun) bool {
			return !r.pop.from.Before(first.pop.from) && r.pop.to.Before(first.pop.from.Add(tenantsPeriod))
		}
		held := func(r tenantRun) bool { return !r.pop.to.After(first.pop.to) && r.ended.After(first.pop.to) }
		for _, limit := range []struct {
			name    string
			n, most int
		}{
			{"maxRate", count(inPeriod), tenantsRate},
			{"maxRatePerPartition", count(func(r tenantRun) bool { return r.tenant == first.tenant && inPeriod(r) }), tenantRate},
			{"maxLeasedPerPartition", count(func(r tenantRun) bool { return r.tenant == first.tenant && held(r) }), tenantLeases},
		} {
			if limit.n > limit.most {
				found = append(found, fmt.Sprintf("the %s group got %d jobs at %s, above %s", kind, limit.n, first.pop.from.Format(time.StampMilli), limit.name))
			}
		}
	}
	return found
}

func (w *tenants) check() (summary string, err error) {
	err = w.eventually(func() error {
		if n := w.slowest(); n < w.pushed {
			return fmt.Errorf("a group has got only %d of %d jobs", n, w.pushed)
		}
		return nil
	})
	w.mu.Lock()
	defer w.mu.Unlock()
	var found []string
	for kind, runs := range w.runs {
		found = append(found, tenantViolations(kind, runs)...)
		summary += fmt.Sprintf("%s: %d deliveries; ", kind, len(runs))
	}
	return fmt.Sprint(summary, w.pushed, " jobs"), errors.Join(err, violations(found))
}
