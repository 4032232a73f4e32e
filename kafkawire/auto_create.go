package kafkawire

import (
	"context"
	"errors"
	"sync"

	"queenmq/queen"
	"queenmq/queen/admin"
)

// autoCreate creates a topic for a Metadata request. Concurrent requests for the same
// name share one attempt, so each must be authorized before.
func (s *Server) autoCreate(ctx context.Context, name string) (queen.Queue, error) {
	attempt, first := s.creations.join(name)
	if !first {
		select {
		case <-attempt.done:
			return attempt.queue, attempt.err
		case <-ctx.Done():
			return queen.Queue{}, context.Cause(ctx)
		}
	}
	defer s.creations.leave(name, attempt)
	attempt.err = queen.ErrUnavailable // the waiters get this error if the next line panics
	attempt.queue, attempt.err = s.createDefaultTopic(ctx, name)
	return attempt.queue, attempt.err
}

func (s *Server) createDefaultTopic(ctx context.Context, name string) (queen.Queue, error) {
	q, err := s.trusted.CreateQueue(ctx, admin.NewTopic{NewQueue: queen.NewQueue{
		Name: name, Partitions: s.cfg.DefaultPartitions, Options: queen.TopicOptions(), AutoCreated: true,
	}})
	if errors.Is(err, queen.ErrQueueExists) { // another broker created it first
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
	queue queen.Queue // set before done is closed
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
