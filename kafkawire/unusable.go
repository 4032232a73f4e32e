package kafkawire

import (
	"context"
	"fmt"
	"slices"
	"time"

	"queenmq/queen/queentype"
)

// unusableLogEvery limits the log lines about queues that Kafka clients cannot use.
const unusableLogEvery = time.Minute

// unusable returns why Kafka clients cannot use a queue, or "" if they can.
func (c *Config) unusable(q *queentype.Queue) string {
	switch {
	case q.Options.DeleteIdlePartitionsSeconds > 0:
		return "it deletes idle partitions (deleteIdlePartitionsSeconds), which leaves gaps in their numbers"
	case q.FreeNumbers > 0:
		return fmt.Sprintf("deleteIdlePartitionsSeconds has left %d gaps in its partition numbers, which new partitions have yet to fill", q.FreeNumbers)
	case q.Partitions > c.PartitionsMax:
		return fmt.Sprintf("it has %d partitions, and the limit is %d (--kafka-max-partitions)", q.Partitions, c.PartitionsMax)
	}
	return ""
}

// lists reports whether a queue appears in the lists that Kafka clients get. Many clients fail on a list
// in which any topic has an error, so a queue that they cannot use is left out.
func (c *Config) lists(q *queentype.Queue) bool { return validTopicName(q.Name) && c.unusable(q) == "" }

// withoutUnlisted removes the elements whose queue is left out of lists. Tools look up every topic in a
// list of offsets.
func withoutUnlisted[T any](ctx context.Context, s *Server, list []T, queueName func(*T) string) ([]T, error) {
	listed := map[string]bool{}
	var refs []queentype.QueueRef
	for i := range list {
		if name := queueName(&list[i]); !listed[name] {
			listed[name], refs = true, append(refs, queentype.QueueRef{Name: name})
		}
	}
	found, err := s.engine.Queues(ctx, refs)
	if err != nil {
		return nil, err
	}
	for i, ref := range refs {
		listed[ref.Name] = found[i].Err == nil && s.cfg.lists(&found[i].Queue)
	}
	return slices.DeleteFunc(list, func(element T) bool { return !listed[queueName(&element)] }), nil
}

// logUnusable logs why a client was refused a queue that it named. Metadata responses have no message.
func (s *Server) logUnusable(q *queentype.Queue) {
	last := s.unusableLogged.Load()
	if last != nil && time.Since(*last) < unusableLogEvery {
		return
	}
	s.unusableLogged.Store(new(time.Now()))
	s.log.Warn("a Kafka client asked for a queue that only HTTP clients can use", "queue", q.Name, "reason", s.cfg.unusable(q))
}
