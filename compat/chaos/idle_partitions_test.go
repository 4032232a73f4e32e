//go:build long

package chaos

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"
)

const (
	returningQueue = "returning"
	returningNames = 30
)

// ageEmptyPartitions makes the empty partitions look idle for hours. It skips what a broker has locked.
const ageEmptyPartitions = `
	WITH empty AS (
		SELECT p.id FROM queen.log_partitions p JOIN queen.queues q ON q.id = p.queue_id
		 WHERE q.name = '` + returningQueue + `' AND NOT EXISTS (SELECT FROM queen.log_txns t WHERE t.partition_id = p.id AND t.end_offset >= p.start_offset)
		   FOR NO KEY UPDATE OF p SKIP LOCKED
	), partitions AS (
		UPDATE queen.log_partitions SET created_at = '2020-01-01' WHERE id IN (SELECT id FROM empty)
	), ids AS (
		UPDATE queen.log_txns SET created_at = '2020-01-01' WHERE partition_id IN (SELECT id FROM empty)
	), states AS (
		UPDATE queen.share_progress SET acked_at = '2020-01-01'
		 WHERE (partition_id, group_name) IN (SELECT partition_id, group_name FROM queen.share_partitions WHERE partition_id IN (SELECT id FROM empty) FOR UPDATE SKIP LOCKED)
	)
	UPDATE queen.cursors SET committed_at = '2020-01-01', delivery_as_of = '2020-01-01', lease_until = NULL, not_before = NULL
	 WHERE ctid IN (SELECT ctid FROM queen.cursors WHERE partition_id IN (SELECT id FROM empty) FOR UPDATE SKIP LOCKED)`

// returning pushes to a few names in turn, about as often as retention deletes their idle partitions. Each
// name's offsets must keep rising, and both kinds of group must get every message.
type returning struct {
	*scenario

	mu       sync.Mutex
	pushed   []position                   // guarded by mu
	received map[string]map[position]bool // guarded by mu: by group
}

func startReturning(s *scenario) workload {
	w := &returning{scenario: s, received: map[string]map[position]bool{"ordered": {}, "unordered": {}}}
	options := fields{"deleteIdlePartitionsSeconds": 900, "workerGroups": []string{"returning-ordered"}, "retentionGroups": []string{"returning-unordered"}}
	s.must(s.call(http.MethodPost, "configure", fields{"queue": returningQueue, "options": options}, nil))
	s.write(300*time.Millisecond, w.pushNext)
	s.write(time.Second, func(*rand.Rand) error {
		if conn, err := w.site.connect(w.input); err == nil {
			defer conn.Close(w.ctx)
			_, _ = conn.Exec(w.input, ageEmptyPartitions) // a fault may end it, and check repeats it
		}
		return nil
	})
	for group := range httpGroups {
		s.consume(400*time.Millisecond, func(*rand.Rand) error { return w.work(group) })
	}
	return workload{progress: w.slowest, check: w.check}
}

func (w *returning) pushNext(*rand.Rand) error {
	n := len(w.pushed) // only this goroutine changes it
	at, err := w.push(returningQueue, fmt.Sprint("name-", n%returningNames), fmt.Sprint("id-", n))
	if err != nil {
		return err
	}
	if n >= returningNames && at.Offset <= w.pushed[n-returningNames].Offset {
		return fmt.Errorf("%v follows %v", at, w.pushed[n-returningNames])
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.pushed = append(w.pushed, at)
	return nil
}

func (w *returning) work(group string) error {
	got, err := w.pop(returningQueue, "returning-"+group, httpGroups[group]+"&batch=16")
	if err != nil {
		return err
	}
	w.mu.Lock()
	for _, m := range got {
		w.received[group][m.position] = true
	}
	w.mu.Unlock()
	return w.ack("completed", got)
}

func (w *returning) slowest() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return min(len(w.received["ordered"]), len(w.received["unordered"]))
}

func (w *returning) missing() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	for group, received := range w.received {
		for _, at := range w.pushed {
			if !received[at] {
				return fmt.Errorf("the group %q has not received %v", group, at)
			}
		}
	}
	return nil
}

func (w *returning) check() (summary string, _ error) {
	const ofQueue = ` WHERE queue_id = (SELECT id FROM queen.queues WHERE name = '` + returningQueue + `')`
	err := w.eventually(func() error {
		if err := w.missing(); err != nil {
			return err
		}
		if err := w.exec(ageEmptyPartitions); err != nil {
			return err
		}
		left, err := w.queryInt(`SELECT count(*) FROM queen.log_partitions` + ofQueue)
		if err != nil {
			return err
		}
		if left > 0 {
			return fmt.Errorf("%d idle partitions are left", left)
		}
		reused, err := w.queryInt(`SELECT reused FROM queen.partition_floors` + ofQueue)
		summary = fmt.Sprintf("%d messages, %d of them to a name whose partition was deleted", len(w.pushed), reused)
		return err
	})
	return summary, err
}
