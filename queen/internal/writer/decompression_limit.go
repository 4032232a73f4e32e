package writer

import (
	"context"
	"fmt"

	"queenmq/queen/queentype"
)

// decompressionSlots limits how many batches are decompressed concurrently. Even a tiny
// batch may need DecompressedBytesMax of memory.
type decompressionSlots chan struct{}

// acquire waits for a slot until ctx ends.
func (u decompressionSlots) acquire(ctx context.Context) error {
	select {
	case u <- struct{}{}:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("%w: all %d decompression slots are busy; retry later", queentype.ErrOverloaded, cap(u))
	}
}

func (u decompressionSlots) release() { <-u }
