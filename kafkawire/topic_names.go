package kafkawire

import (
	"cmp"
	"context"
	"fmt"
	"sync"

	"queenmq/queen/admin"
	"queenmq/queen/queentype"
)

func validTopicName(name string) bool { return admin.ValidTopicName(name) }

// listTopics returns all queues that are visible to Kafka clients.
func (s *Server) listTopics(ctx context.Context) ([]queentype.QueueAnswer, error) {
	all, err := s.engine.AllQueues(ctx)
	if err != nil {
		return nil, err
	}
	visible := make([]queentype.QueueAnswer, 0, len(all))
	for _, q := range all {
		if s.cfg.lists(&q) {
			visible = append(visible, queentype.QueueAnswer{Queue: q})
			continue
		}
		added := s.hidden.add(q.Name)
		if added {
			s.log.Info("a queue is hidden from Kafka clients", "queue", q.Name, "reason", cmp.Or(s.cfg.unusable(&q), "its name is not a valid topic name"))
		}
	}
	return visible, nil
}

// hiddenMax limits how many hidden queues are logged.
const hiddenMax = 1000

// hiddenNames remembers which hidden queues were logged.
type hiddenNames struct {
	mu    sync.Mutex
	names map[string]struct{}
}

// add records a name and reports whether it is new and should be logged.
func (h *hiddenNames) add(name string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if _, ok := h.names[name]; ok || len(h.names) >= hiddenMax {
		return false
	}
	if h.names == nil {
		h.names = make(map[string]struct{})
	}
	h.names[name] = struct{}{}
	return true
}

// lookupTopic returns the queue behind a topic name.
func (s *Server) lookupTopic(ctx context.Context, name string) (queentype.Queue, error) {
	if !validTopicName(name) {
		return queentype.Queue{}, fmt.Errorf("%w: %q is not a valid topic name", queentype.ErrUnknownQueue, name)
	}
	return s.trusted.Queue(ctx, name)
}

// unknownTopic returns the error of an action on a name that Kafka forbids. A denial comes first.
func unknownTopic(caller admin.Caller, a admin.Action, name string) error {
	return cmp.Or(caller.Require(a, name, ""), fmt.Errorf("%w: %q", queentype.ErrUnknownQueue, name))
}
