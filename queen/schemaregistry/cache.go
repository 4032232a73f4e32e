package schemaregistry

import (
	"context"
	"errors"
	"sync"
	"time"

	"queenmq/queen/internal/registry/format"
)

const (
	schemaTTL  = 10 * time.Minute // an id changes its meaning only if the registry is rebuilt
	failureTTL = 15 * time.Second

	cachedMax      = 1000 // schemas, and as many failures
	cachedBytesMax = 8 << 20

	// definitionBytes is the least that a definition counts as in cachedBytesMax.
	definitionBytes = 80
)

// cache holds compiled schemas and recent failures. They are kept apart, so that data which only
// looks like the wire format cannot evict schemas. A full cache evicts at random.
type cache struct {
	mu        sync.Mutex // guards all fields
	schemas   map[format.SchemaID]expiring[*schema]
	textBytes int // of schemas
	failures  map[format.SchemaID]expiring[error]
	outage    expiring[error]                   // stands for every id, so that a hung registry is waited for only once
	loading   map[format.SchemaID]chan struct{} // each is closed when its id is unlocked
}

type expiring[T any] struct {
	value T
	until time.Time
}

// get returns the last schema loaded for an id, and any recent failure. If current is false, the
// registry should be asked.
func (c *cache) get(id format.SchemaID, now time.Time) (_ *schema, current bool, _ error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.schemas[id]
	if now.Before(s.until) {
		return s.value, true, nil
	}
	for _, failure := range []expiring[error]{c.failures[id], c.outage} {
		if now.Before(failure.until) {
			return s.value, true, failure.value
		}
	}
	return s.value, false, nil
}

// lock waits until no other call is loading an id. It reports false if ctx ends first.
func (c *cache) lock(ctx context.Context, id format.SchemaID) (unlock func(), ok bool) {
	own := make(chan struct{})
	for held := c.claim(id, own); held != own; held = c.claim(id, own) {
		select {
		case <-held:
		case <-ctx.Done():
			return nil, false
		}
	}
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.loading, id)
		close(own)
	}, true
}

// claim returns the channel of the call that is loading an id. That is own if there was none.
func (c *cache) claim(id format.SchemaID, own chan struct{}) chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.loading == nil {
		c.loading = map[format.SchemaID]chan struct{}{}
	}
	if c.loading[id] == nil {
		c.loading[id] = own
	}
	return c.loading[id]
}

// put records the result of loading a schema.
func (c *cache) put(id format.SchemaID, s *schema, err error, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.schemas == nil {
		c.schemas, c.failures = map[format.SchemaID]expiring[*schema]{}, map[format.SchemaID]expiring[error]{}
	}
	switch _, unreachable := errors.AsType[unreachableError](err); {
	case unreachable:
		c.outage = expiring[error]{err, now.Add(failureTTL)}
	case err != nil:
		if len(c.failures) >= cachedMax {
			clear(c.failures)
		}
		c.failures[id] = expiring[error]{err, now.Add(failureTTL)}
	default:
		c.remove(id)
		for other := range c.schemas {
			if len(c.schemas) < cachedMax && c.textBytes+s.textBytes <= cachedBytesMax {
				break
			}
			c.remove(other)
		}
		c.schemas[id] = expiring[*schema]{s, now.Add(schemaTTL)}
		c.textBytes += s.textBytes
	}
}

func (c *cache) remove(id format.SchemaID) {
	if s, ok := c.schemas[id]; ok {
		c.textBytes -= s.value.textBytes
		delete(c.schemas, id)
	}
}
