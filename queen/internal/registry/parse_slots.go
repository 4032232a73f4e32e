package registry

import (
	"context"
	"sync"

	"github.com/google/uuid"
)

const (
	smallParsesMax   = 4
	largeSchemaBytes = 64 << 10 // larger schemas are parsed one at a time

	cachedBytesMax = 16 << 20
	entryOverhead  = 300
)

// OnLargeSchema returns a Caller that calls admit before it works on a large schema, which can mean a long wait.
// An error of admit ends the request.
func (c Caller) OnLargeSchema(admit func(size int) error) Caller {
	c.admitLarge = admit
	return c
}

func (c Caller) admitIfLarge(size int) error {
	if c.admitLarge != nil && size > largeSchemaBytes {
		return c.admitLarge(size)
	}
	return nil
}

// parseSlots returns the slots for schemas of a total size. A parsed schema takes far more memory than its text, so none outlives its slot.
func (c Caller) parseSlots(size int) (slots, error) {
	if size <= largeSchemaBytes {
		return c.smallParses, nil
	}
	return c.largeParses, c.admitIfLarge(size)
}

// parseResult is what remains of a parsed schema.
type parseResult struct {
	text string
	identity
}

// parseOnce calls parse in a slot, unless its result for this source and purpose is cached. All instances of
// an application send the same schema when they start.
func (c Caller) parseOnce(ctx context.Context, purpose string, src *source, parse func() (parseResult, error)) (parseResult, error) {
	key := hash(string(Encode([]any{purpose, src.Type, src.input.Accepted, src.closure})), []byte(src.Text))
	result, cached := c.parsed.get(key)
	if cached {
		return result, nil
	}
	limit, err := c.parseSlots(src.bytes)
	if err != nil {
		return result, err
	}
	err = limit.run(ctx, func() (err error) {
		result, cached = c.parsed.get(key)
		if cached {
			return nil
		}
		result, err = parse()
		if err == nil {
			c.parsed.put(key, result)
		}
		return err
	})
	return result, err
}

// parseCache has hashes of the input as its keys, so no entry can become wrong. When it is full, it starts again empty.
type parseCache struct {
	mu      sync.Mutex // guards all fields
	results map[uuid.UUID]parseResult
	bytes   int
}

func (c *parseCache) get(key uuid.UUID) (parseResult, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	result, ok := c.results[key]
	return result, ok
}

func (c *parseCache) put(key uuid.UUID, result parseResult) {
	c.mu.Lock()
	defer c.mu.Unlock()
	size := len(result.text) + len(result.numbering.Misread) + entryOverhead
	if result.invalid != nil {
		size += len(result.invalid.Error())
	}
	if c.results == nil || c.bytes+size > cachedBytesMax {
		c.results, c.bytes = map[uuid.UUID]parseResult{}, 0
	}
	c.results[key], c.bytes = result, c.bytes+size
}
