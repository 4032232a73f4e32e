//go:build long

package chaos

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync/atomic"
	"time"
)

const newGroupsQueue, newOnly = "new-groups", "&subscriptionMode=new"

// newGroups checks that a group gets every message that is pushed after its first request, in a queue
// that deletes completed messages. The group is deleted and created again at any broker, as any kind.
// Each message is postponed once, and must return.
type newGroups struct {
	*scenario
	names  int // written by the one writer
	rounds atomic.Int64
}

func startNewGroups(s *scenario) workload {
	w := &newGroups{scenario: s}
	s.must(s.call(http.MethodPost, "configure", fields{"queue": newGroupsQueue, "options": fields{"deleteCompleted": true, "dedupWindowSeconds": 86400}}, nil))
	s.consume(100*time.Millisecond, func(*rand.Rand) error { // lets retention delete all that the other group does not hold
		got, err := s.pop(newGroupsQueue, "__QUEUE_MODE__", "")
		return errors.Join(err, s.ack("completed", got))
	})
	s.write(200*time.Millisecond, w.round)
	return workload{
		progress: func() int { return int(w.rounds.Load()) },
		check:    func() (string, error) { return fmt.Sprintf("%d new groups", w.rounds.Load()), nil },
	}
}

func (w *newGroups) round(r *rand.Rand) error {
	group := fmt.Sprint("new-", w.names)
	path := "consumer-groups/" + group + "/queues/" + newGroupsQueue
	first, body := popPath(newGroupsQueue, group, newOnly+httpGroups[[]string{"ordered", "unordered"}[r.IntN(2)]])+w.leaseParameter(time.Second), any(nil)
	if r.IntN(3) == 0 {
		first, body = path+"/seek", fields{"toEnd": true}
	}
	// After a retry, the earlier attempt can still move or delete the group, so the name is given up.
	// A delayed pop can have created the group as another kind.
	status, text, retried, err := w.ask(http.MethodPost, first, body)
	if err == nil && !retried && status != http.StatusConflict {
		err = errors.Join(decode(first, status, text, nil), w.deliver(group, fmt.Sprint(r.IntN(50))))
	}
	_, _, again, deleteErr := w.ask(http.MethodDelete, path+"?force=true", nil)
	if retried || again {
		w.names++
	}
	return errors.Join(err, deleteErr)
}

// deliver pushes a message, and expects the group to get it before and after postponing it.
func (w *newGroups) deliver(group, partition string) error {
	id := fmt.Sprint("m-", w.rounds.Load())
	if _, err := w.push(newGroupsQueue, partition, id); err != nil {
		return err
	}
	for _, status := range []string{"postpone", "completed"} {
		if err := w.await(group, id, status); err != nil {
			return err
		}
	}
	w.rounds.Add(1)
	return nil
}

// await pops until the group gets a message, and acknowledges it with a status. The message is lost
// if the group's depth is 0 before that.
func (w *newGroups) await(group, id, status string) error {
	for {
		var depth struct{ Pending int }
		if err := w.call(http.MethodGet, "resources/queues/"+newGroupsQueue+"/depth?group="+group, nil, &depth); err != nil {
			return err
		}
		if depth.Pending == 0 {
			return fmt.Errorf("group %s never got %s, which was pushed after its first request", group, id)
		}
		got, err := w.pop(newGroupsQueue, group, newOnly+"&batch=1")
		if err != nil {
			return err
		}
		if len(got) > 0 && got[0].TransactionID == id {
			return w.ack(status, got)
		}
		if err := w.ack("completed", got); err != nil { // a delayed pop can give the group an earlier start
			return err
		}
	}
}
