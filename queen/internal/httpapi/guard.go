package httpapi

import (
	"context"
	"fmt"
	"sync"

	"queenmq/queen/access"
	"queenmq/queen/admin"
)

// guard produces and consumes on behalf of a client. Each exported method authorizes the engine
// method of the same name and then calls it. Administrative operations use the Caller instead.
type guard struct {
	s      *Server
	client *access.Identity
	admin.Caller
}

func (x *exchange) guard() guard { return guard{x.s, x.client, x.caller} }

func (g guard) requireQueue(a admin.Action, queue string) error { return g.Require(a, queue, "") }

// requirePartition is Require by partition id. A denial does not reveal the queue's name.
func (g guard) requirePartition(ctx context.Context, a admin.Action, id int64, group string) error {
	if g.Exempt() {
		return nil
	}
	queue, err := g.s.partitionQueues.lookup(ctx, g.s.engine, id)
	if err == nil {
		err = g.Require(a, queue, group)
	}
	if err != nil {
		return access.Redact(err, fmt.Sprint("the queue of partition ", id))
	}
	return nil
}

const partitionQueuesMax = 100_000

// partitionQueues caches the queue of each partition id, so that an ack needs no extra query.
type partitionQueues struct {
	mu    sync.RWMutex
	names map[int64]string
}

func (c *partitionQueues) lookup(ctx context.Context, r Engine, id int64) (string, error) {
	c.mu.RLock()
	queue, ok := c.names[id]
	c.mu.RUnlock()
	if ok {
		return queue, nil
	}
	queue, err := r.QueueOfPartition(ctx, id)
	if err == nil {
		c.remember(id, queue)
	}
	return queue, err
}

func (c *partitionQueues) remember(id int64, queue string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.names == nil || len(c.names) >= partitionQueuesMax {
		c.names = map[int64]string{}
	}
	c.names[id] = queue
}

// callAllowed passes the items that check accepts to call, and returns one result for each
// item, in order. check runs once for each distinct key.
func callAllowed[Item, Result any, Key comparable](items []Item, key func(*Item) Key, check func(Key) error,
	call func([]Item) []Result, failure func(error) Result,
) []Result {
	errs, refusals := map[Key]error{}, false
	for i := range items {
		k := key(&items[i])
		if i > 0 && k == key(&items[i-1]) {
			continue
		}
		if _, checked := errs[k]; !checked {
			errs[k] = check(k)
			refusals = refusals || errs[k] != nil
		}
	}
	if !refusals {
		return call(items)
	}
	results := make([]Result, len(items))
	var allowed []Item
	var positions []int
	for i := range items {
		if err := errs[key(&items[i])]; err != nil {
			results[i] = failure(err)
		} else {
			allowed, positions = append(allowed, items[i]), append(positions, i)
		}
	}
	if len(allowed) > 0 {
		for i, result := range call(allowed) {
			results[positions[i]] = result
		}
	}
	return results
}
