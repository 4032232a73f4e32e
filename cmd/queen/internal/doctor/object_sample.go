package doctor

import (
	"context"
	"errors"
	"fmt"
	"time"

	"queenmq/store/objects"
)

const (
	sampledObjectsMax  = 100
	objectStoreTimeout = 10 * time.Second // without progress
)

// sampleObjects reads a byte of some objects, because a hung mount may still serve the marker
// from its cache.
func sampleObjects(ctx context.Context, from objects.Store) error {
	ctx, cancel := objects.WithStallTimeout(ctx, objectStoreTimeout)
	defer cancel()
	sampled := 0
	for info, err := range from.List(ctx) {
		if err == nil {
			err = from.ReadAt(ctx, info.Name, make([]byte, 1), 0)
		}
		if err != nil && !errors.Is(err, objects.ErrNotFound) && !errors.Is(err, objects.ErrTruncated) { // just deleted or created
			return fmt.Errorf("objects cannot be read: %w", err)
		}
		sampled++
		if sampled == sampledObjectsMax {
			break
		}
	}
	return nil
}
