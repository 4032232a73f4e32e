//go:build long

package chaos

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"
)

const convertQueue, convertGroup = "converted", "converted"

// conversions changes a group's order again and again, while its workers complete and fail jobs. Every job must be
// completed, and none may be delivered after its completion was confirmed.
type conversions struct {
	*scenario

	mu        sync.Mutex
	pushed    int
	attempted map[string]bool      // guarded by mu: a completion was sent
	confirmed map[string]time.Time // guarded by mu
	repeated  []string             // guarded by mu
	changes   int                  // guarded by mu
}

func startConversions(s *scenario) workload {
	w := &conversions{scenario: s, attempted: map[string]bool{}, confirmed: map[string]time.Time{}}
	s.must(w.configure(fields{"retryLimit": 1000, "retryDelay": 300, "dedupWindowSeconds": 86400}))
	s.write(700*time.Millisecond, w.pushNext)
	for range 2 {
		s.consume(time.Second, w.work)
	}
	s.write(1500*time.Millisecond, w.convert)
	return workload{progress: func() int { w.mu.Lock(); defer w.mu.Unlock(); return len(w.attempted) }, check: w.check}
}

func (w *conversions) configure(options fields) error {
	return w.call(http.MethodPost, "configure", fields{"queue": convertQueue, "mode": "convert", "options": options}, nil)
}

func (w *conversions) pushNext(r *rand.Rand) error {
	w.pushed++ // only this goroutine changes it
	item := fields{"queue": convertQueue, "partition": fmt.Sprint(r.IntN(2)), "key": fmt.Sprint(r.IntN(3)), "transactionId": fmt.Sprint(w.pushed), "payload": 1}
	return w.call(http.MethodPost, "push", fields{"items": []fields{item}}, nil)
}

// convert ignores refusals, which are frequent. The check requires some conversions.
func (w *conversions) convert(r *rand.Rand) error {
	err := w.configure(fields{"order": []string{"partition", "key", "none"}[r.IntN(3)]})
	var result struct{ Changed bool }
	_ = w.call(http.MethodPost, "consumer-groups/"+convertGroup+"/queues/"+convertQueue+"/convert", nil, &result)
	w.mu.Lock()
	defer w.mu.Unlock()
	if result.Changed {
		w.changes++
	}
	return err
}

func (w *conversions) work(r *rand.Rand) error {
	requested := time.Now()
	got, err := w.pop(convertQueue, convertGroup, "&batch=4")
	var completed, failed []received
	w.mu.Lock()
	for _, m := range got {
		if at, done := w.confirmed[m.TransactionID]; done && at.Before(requested) {
			w.repeated = append(w.repeated, "job "+m.TransactionID+" was delivered after its completion")
		}
		if w.light() || r.IntN(4) > 0 {
			completed, w.attempted[m.TransactionID] = append(completed, m), true
		} else {
			failed = append(failed, m)
		}
	}
	w.mu.Unlock()
	for _, m := range completed {
		var results [1]struct{ Success bool }
		ack := fields{"transactionId": m.TransactionID, "partitionId": m.PartitionID, "leaseId": m.LeaseID, "consumerGroup": convertGroup, "status": "completed"}
		err = cmp.Or(err, w.call(http.MethodPost, "ack", ack, &results))
		if results[0].Success {
			w.mu.Lock()
			w.confirmed[m.TransactionID] = time.Now()
			w.mu.Unlock()
		}
	}
	return cmp.Or(err, w.ack("failed", failed))
}

func (w *conversions) check() (summary string, _ error) {
	err := w.eventually(func() error {
		if err := w.checkDrained(convertQueue); err != nil {
			return err
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		summary = fmt.Sprintf("%d of %d jobs, %d conversions", len(w.attempted), w.pushed, w.changes)
		if len(w.attempted) < w.pushed || w.changes == 0 {
			return fmt.Errorf("only %s", summary)
		}
		return violations(w.repeated)
	})
	return summary, err
}
