package jobs

import (
	"context"
	"fmt"
	"hash/fnv"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// storeFilter resolves a filter's partition, which must exist.
func storeFilter(ctx context.Context, c *catalog.Catalog, queue string, f queentype.Filter) (store.Filter, error) {
	resolved := store.Filter{Error: f.Error, From: f.From, To: f.To}
	if f.Partition == "" {
		return resolved, nil
	}
	p, err := c.PartitionByName(ctx, queue, f.Partition)
	if err == nil {
		resolved.Partition = p.ID
	}
	return resolved, err
}

// filterSum ties a cursor to a filter and to the request's other conditions, so that a later step cannot cover more than
// the first. It leaves out the values of the times, because a relative one differs in each request.
func filterSum(f queentype.Filter, others ...any) uint32 {
	sum := fnv.New32a()
	fmt.Fprintf(sum, "%q %q %t %t %#v", f.Partition, f.Error, f.From.IsZero(), f.To.IsZero(), others)
	return sum.Sum32()
}

func invalidCursor(text string) error {
	return fmt.Errorf("%w: the cursor %.40q is not valid; use next of the previous response", queentype.ErrInvalidRequest, text)
}

var errOtherFilter = fmt.Errorf("%w: the cursor belongs to a request with another filter; repeat that request with the cursor", queentype.ErrInvalidRequest)

func checkWaitingFilter(f queentype.Filter) error {
	if f != (queentype.Filter{Partition: f.Partition}) {
		return fmt.Errorf("%w: waiting jobs can be filtered only by partition; leave out the error and the times", queentype.ErrInvalidRequest)
	}
	return nil
}
