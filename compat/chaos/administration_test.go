//go:build long

package chaos

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"
)

const (
	adminTopic         = "administered"
	adminPartitionsMax = 24
)

// administration adds partitions, purges and seeks on a topic while ids are pushed, retried and
// consumed. A retried id must keep its position, a purge must delete only the requested range, and
// a group must receive every remaining message after its last seek.
type administration struct {
	*scenario
	partitions int

	mu         sync.Mutex
	stored     []position           // by message number
	purged     map[string]int64     // the highest purge offset by partition
	rewound    map[string]time.Time // by group: when its last seek began
	delivered  map[[2]string]time.Time
	operations int
	found      []string
}

func adminID(number int) string { return fmt.Sprint("message-", number) }

func startAdministration(s *scenario) workload {
	a := &administration{scenario: s, partitions: 2, purged: map[string]int64{}, rewound: map[string]time.Time{}, delivered: map[[2]string]time.Time{}}
	s.createTopic(adminTopic, a.partitions, fields{"queen.dedup.window.seconds": "86400"}, nil)
	s.must(a.pushNext(nil))
	for group, query := range httpGroups {
		s.must(a.work(group, query)) // fixes the group's kind before a seek can
		s.consume(200*time.Millisecond, func(*rand.Rand) error { return a.work(group, query) })
	}
	s.write(150*time.Millisecond, a.pushNext)
	s.write(150*time.Millisecond, a.retry)
	s.write(s.longest/2, a.operate)
	return workload{check: a.check, progress: func() int {
		a.mu.Lock()
		defer a.mu.Unlock()
		return a.operations
	}}
}

// httpGroups has a group of each HTTP kind, with the parameters of its pops.
var httpGroups = map[string]string{"ordered": "&ordered=true", "unordered": "&ordered=false"}

func (a *administration) pushNext(*rand.Rand) error {
	at, err := a.push(adminTopic, "", adminID(len(a.stored)))
	a.mu.Lock()
	defer a.mu.Unlock()
	a.stored = append(a.stored, at)
	return err
}

func (a *administration) anyMessage(r *rand.Rand) (id string, at position) {
	a.mu.Lock()
	defer a.mu.Unlock()
	number := r.IntN(len(a.stored))
	return adminID(number), a.stored[number]
}

func (a *administration) retry(r *rand.Rand) error {
	id, first := a.anyMessage(r)
	again, err := a.push(adminTopic, "", id)
	a.mu.Lock()
	defer a.mu.Unlock()
	if err == nil && again != first {
		a.found = append(a.found, fmt.Sprintf("%s is at %v, and its retry at %v", id, first, again))
	}
	return err
}

func (a *administration) work(group, query string) error {
	messages, err := a.pop(adminTopic, group, query)
	a.mu.Lock()
	for _, m := range messages {
		a.delivered[[2]string{group, m.TransactionID}] = time.Now()
	}
	a.mu.Unlock()
	return errors.Join(err, a.ack("completed", messages))
}

// operate rotates through adding a partition, seeking and purging. Under faults, each request may
// arrive late or twice.
func (a *administration) operate(r *rand.Rand) (err error) {
	const topicPath = "resources/queues/" + adminTopic
	switch turn := a.operations % 3; {
	case turn == 0 && a.partitions < adminPartitionsMax:
		a.partitions++
		status, text, again, askErr := a.ask(http.MethodPost, topicPath+"/partitions", fields{"total": a.partitions})
		err = askErr
		if !again || status != http.StatusBadRequest { // a retry finds that the topic has grown
			err = errors.Join(err, decode("add partitions", status, text, nil))
		}
	case turn == 1:
		group := []string{"ordered", "unordered"}[r.IntN(2)]
		a.rewound[group] = time.Now()
		err = a.call(http.MethodPost, "consumer-groups/"+group+"/queues/"+adminTopic+"/seek", fields{"toStart": true}, nil)
	default:
		_, at := a.anyMessage(r)
		a.purged[at.Partition] = max(a.purged[at.Partition], at.Offset)
		err = a.call(http.MethodPost, topicPath+"/purge", fields{"partition": at.Partition, "beforeOffset": at.Offset}, nil)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.operations++
	return err
}

func (a *administration) check() (string, error) {
	records, err := a.readTopics(adminTopic)
	if err != nil {
		return "", err
	}
	log := map[string][]position{}
	for _, r := range records {
		log[entry(r).ID] = append(log[entry(r).ID], position{fmt.Sprint(r.Partition), r.Offset})
	}
	for number, at := range a.stored {
		var want []position
		if at.Offset >= a.purged[at.Partition] {
			want = append(want, at)
		}
		if got := log[adminID(number)]; fmt.Sprint(got) != fmt.Sprint(want) {
			a.found = append(a.found, fmt.Sprintf("%s is at %v, want %v", adminID(number), got, want))
		}
	}
	err = a.eventually(func() error {
		a.mu.Lock()
		defer a.mu.Unlock()
		var missed []string
		for group := range httpGroups {
			for id, at := range log {
				if !a.delivered[[2]string{group, id}].After(a.rewound[group]) {
					missed = append(missed, fmt.Sprintf("group %s did not receive %s at %v after its seek", group, id, at))
				}
			}
		}
		return violations(missed)
	})
	return fmt.Sprintf("%d operations, %d messages, %d left in %d partitions", a.operations, len(a.stored), len(records), a.partitions), errors.Join(violations(a.found), err)
}
