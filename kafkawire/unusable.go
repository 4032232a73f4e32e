package kafkawire

import (
	"fmt"
	"time"

	"queenmq/queen"
)

// unusableLogEvery limits the log lines about queues that Kafka clients cannot use.
const unusableLogEvery = time.Minute

// unusable returns why Kafka clients cannot use a queue, or "" if they can.
func (c *Config) unusable(q *queen.Queue) string {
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

// logUnusable logs why a client was refused a queue that it named. Metadata responses have no message.
func (s *Server) logUnusable(q *queen.Queue) {
	last := s.unusableLogged.Load()
	if last != nil && time.Since(*last) < unusableLogEvery {
		return
	}
	s.unusableLogged.Store(new(time.Now()))
	s.log.Warn("a Kafka client asked for a queue that only HTTP clients can use", "queue", q.Name, "reason", s.cfg.unusable(q))
}
