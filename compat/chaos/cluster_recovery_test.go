//go:build cluster

package chaos

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"queenmq/compat/internal/cluster"
)

// storageModes are also the names of the topics in each mode.
var storageModes = []string{"database", "tiered", "direct"}

// recovery undoes the deletion of topics with a point-in-time recovery.
type recovery struct {
	*reference
	program cluster.Program
	// pushes is the history of a writer that runs across the target time, by message id.
	pushes map[string]struct{ began, acknowledged time.Time }
}

func TestClusterRecoversToAPointInTime(t *testing.T) {
	s := newScenario(t, plan{span: 5 * time.Minute}, 1)
	program := cluster.Program{Binary: s.binary, Args: []string{quickMerge, "--direct-min-bytes=200", "--local-retention=2s"}}
	r := &recovery{reference: openReference(s, program), program: program, pushes: map[string]struct{ began, acknowledged time.Time }{}}
	for _, mode := range storageModes {
		s.createTopic(mode, 1, fields{"queen.storage": mode, "queen.dedup.window.seconds": "86400"}, nil)
	}
	r.startWriter()
	r.pushRange(0, 20)
	s.must(r.cluster.Backup(s.ctx))
	r.pushRange(20, 30)
	s.must(r.cluster.Switchover(s.ctx)) // the archive then has two timelines
	r.primary()
	tooEarly := time.Now()
	r.pushRange(30, 40)
	r.awaitRow("records in objects", `SELECT 1 FROM queen.object_references r JOIN queen.log_partitions p ON p.id = r.partition_id
		JOIN queen.queues q ON q.id = p.queue_id HAVING array_agg(q.name::text) @> '{tiered,direct}'`)
	finished := r.work(15)
	want, target := r.contents(), time.Now()

	r.pushRange(40, 50)
	r.work(15)
	for _, mode := range storageModes {
		s.must(s.call(http.MethodDelete, "resources/queues/"+mode, nil, nil))
	}
	r.awaitRow("the release of the objects", `SELECT 1 WHERE NOT EXISTS (TABLE queen.object_references)`)
	s.endInput()
	s.must(r.pushBusy()) // the writer may have paused ever since the target

	timeline, err := r.cluster.Timeline(s.ctx)
	s.must(err)
	r.recoverTo(tooEarly, timeline)
	if got := len(r.contents()["direct"]); got != 30 {
		t.Errorf("the first recovery has %d records, want 30", got)
	}
	r.recoverTo(target, timeline)
	if got := r.contents(); !maps.EqualFunc(got, want, slices.Equal) || len(got["direct"]) != 40 {
		t.Errorf("the recovered topics have\n%q\nwant\n%q", got, want)
	}
	s.report("the writer's topic", r.checkWriter(target))
	if next := r.work(1); next != finished+1 {
		t.Errorf("the group continues at offset %d, want %d", next, finished+1)
	}
	r.pushRange(35, 45) // the ids from before the target are duplicates, and the later ones are new
	r.runStorage("status", "owner: this database")
	r.operate("deleted objects", "storage", "prune", "--yes")
	r.runStorage("status", "unknown objects: 0")
	r.runStorage("verify", "intact objects")
	for topic, records := range r.contents() {
		if len(records) != 45 {
			t.Errorf("%s has %d records after the retries, want 45", topic, len(records))
		}
	}
	s.must(r.cluster.Backup(s.ctx)) // the archive continues on the new timeline
}

// recoverTo follows cmd/queen/packaging/cluster/README.md.
func (r *recovery) recoverTo(target time.Time, timeline int) {
	r.must(r.cluster.StopBrokers())
	r.must(r.cluster.Recover(r.ctx, target, timeline))
	r.runStorage("verify", "intact objects")
	r.operate("adopted", "storage", "adopt", "--yes")
	r.must(r.cluster.StartBrokers(r.ctx, r.program))
}

func (r *recovery) awaitRow(what, sql string) {
	if err := r.eventually(func() error { _, err := r.queryInt(sql); return err }); err != nil {
		r.Fatalf("wait for %s: %v", what, err)
	}
}

// pushRange pushes the messages with these numbers to each topic. A message's offset must be its number.
func (r *recovery) pushRange(from, to int) {
	for _, topic := range storageModes {
		for n := from; n < to; n++ {
			at, err := r.push(topic, "0", fmt.Sprintf("%s-%0200d", topic, n)) // large enough for an object
			r.must(err)
			if at.Offset != int64(n) {
				r.Fatalf("message %d of %s is at offset %d", n, topic, at.Offset)
			}
		}
	}
}

// work has a group finish some messages, and returns the offset of the last.
func (r *recovery) work(count int) int64 {
	var popped struct{ Messages []received }
	r.must(r.call(http.MethodPost, fmt.Sprint("pop/queue/direct?consumerGroup=workers&subscriptionMode=all&leaseSeconds=600&batch=", count), nil, &popped))
	if len(popped.Messages) != count {
		r.Fatalf("popped %d messages, want %d", len(popped.Messages), count)
	}
	r.must(r.ack("completed", popped.Messages))
	return popped.Messages[count-1].Offset
}

// contents reads the topics with a Kafka client.
func (r *recovery) contents() map[string][]string {
	records, err := r.readTopics(storageModes...)
	r.must(err)
	all := map[string][]string{}
	for _, record := range records {
		all[record.Topic] = append(all[record.Topic], fmt.Sprint(record.Offset, " ", record.Timestamp.UnixMilli(), " ", string(record.Value)))
	}
	return all
}

func (r *recovery) startWriter() {
	r.createTopic("busy", 1, fields{"queen.storage": "database", "queen.dedup.window.seconds": "86400"}, nil)
	r.write(10*time.Millisecond, func(*rand.Rand) error { return r.pushBusy() })
}

func (r *recovery) pushBusy() error {
	id, began := fmt.Sprint("busy-", len(r.pushes)), time.Now()
	_, err := r.push("busy", "0", id)
	r.pushes[id] = struct{ began, acknowledged time.Time }{began, time.Now()}
	return err
}

// checkWriter requires each push that was acknowledged before the target once, and none that began after it.
func (r *recovery) checkWriter(target time.Time) error {
	records, err := r.readTopics("busy")
	stored := map[string]int{}
	for _, record := range records {
		stored[strings.Trim(string(record.Value), `"`)]++
	}
	var found []string
	for id, p := range r.pushes {
		if n := stored[id]; n > 1 || n == 0 && p.acknowledged.Before(target) || n == 1 && p.began.After(target) {
			found = append(found, fmt.Sprintf("%s began %s after the target, and is stored %d times", id, p.began.Sub(target), n))
		}
	}
	if len(stored) == 0 || len(stored) == len(r.pushes) {
		found = append(found, fmt.Sprintf("the run shows little: %d of %d pushes were recovered", len(stored), len(r.pushes)))
	}
	r.Logf("%d of %d pushes precede the target, and were recovered", len(stored), len(r.pushes))
	return errors.Join(err, violations(found))
}
