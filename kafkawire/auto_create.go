package kafkawire

import (
	"context"
	"errors"
	"sync"

	"queenmq/queen/admin"
	"queenmq/queen/queentype"
)

// autoCreate creates a topic for a Metadata request. Concurrent requests for the same
// name share one attempt, so each must be authorized before.
func (s *Server) autoCreate(ctx context.Context, name string) (queentype.Queue, error) {
	attempt, first := s.creations.join(name)
	if !first {
		select {
		case <-attempt.done:
			return attempt.queue, attempt.err
		case <-ctx.Done():
			return queentype.Queue{}, context.Cause(ctx)
		}
	}
	defer s.creations.leave(name, attempt)
	attempt.err = queentype.ErrUnavailable // the waiters get this error if the next line panics
	attempt.queue, attempt.err = s.createDefaultTopic(ctx, name)
	return attempt.queue, attempt.err
}

func (s *Server) createDefaultTopic(ctx context.Context, name string) (queentype.Queue, error) {
	q, err := s.trusted.CreateQueue(ctx, admin.NewTopic{NewQueue: queentype.NewQueue{
		Name: name, Partitions: s.cfg.DefaultPartitions, Options: queentype.TopicOptions(), AutoCreated: true,
	}})
	if errors.Is(err, queentype.ErrQueueExists) { // another broker created it first
		return s.trusted.Queue(ctx, name)
	}
	return q, err
}

// creations tracks the automatic topic creations in flight, at most one per connection.
type creations struct {
	mu     sync.Mutex
	byName map[string]*creation // guarded by mu
}

type creation struct {
	done  chan struct{}
	queue queentype.Queue // set before done is closed
	err   error
}

func (c *creations) join(name string) (attempt *creation, first bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	attempt = c.byName[name]
	if attempt != nil {
		return attempt, false
	}
	attempt = &creation{done: make(chan struct{})}
	if c.byName == nil {
		c.byName = make(map[string]*creation)
	}
	c.byName[name] = attempt
	return attempt, true
}

func (c *creations) leave(name string, attempt *creation) {
	c.mu.Lock()
	delete(c.byName, name)
	c.mu.Unlock()
	close(attempt.done)
}
