package delivery

import (
	"container/list"
	"fmt"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/schedule"
	"queenmq/queen/queentype"
)

// source is one selection of a pop, with the request as it applies there. Only a pop that lists queues has several.
type source struct {
	queentype.PopRequest
	key popKey

	// These are set by ReadySet.join.
	set   *popSet
	pin   *list.Element // the pop's entry in set.pops, which keeps the set in memory
	steps *schedule.Pop[*catalog.Partition]
}

// sourcesOf validates a request, and returns its selections in order of priority.
func sourcesOf(r *queentype.PopRequest) ([]*source, error) {
	switch {
	case len(r.Queues) == 0:
		src := &source{PopRequest: *r}
		return []*source{src}, src.prepare()
	case r.Queue != "" || r.Partition != "" || r.Namespace != "" || r.Task != "":
		return nil, fmt.Errorf("%w: a pop that lists queues cannot also name a queue, a partition, a namespace or a task", queentype.ErrInvalidRequest)
	case len(r.Queues) > queentype.PopQueuesMax:
		return nil, fmt.Errorf("%w: a pop lists %d queues, but at most %d are allowed", queentype.ErrInvalidRequest, len(r.Queues), queentype.PopQueuesMax)
	}
	all, sources := make([]source, len(r.Queues)), make([]*source, len(r.Queues))
	seen := make(map[[2]string]bool, len(r.Queues))
	for i, q := range r.Queues {
		src := &all[i]
		src.PopRequest = *r
		src.Queue, src.Group, src.Order, src.Batch, src.Partitions, src.Lease = q.Queue, q.Group, q.Order, q.Batch, q.Partitions, q.Lease
		if err := src.prepare(); err != nil {
			return nil, fmt.Errorf("queues[%d]: %w", i, err)
		}
		name := [2]string{src.key.queue, src.key.group}
		if seen[name] {
			return nil, fmt.Errorf("%w: the pop lists queue %q twice for the same group", queentype.ErrInvalidRequest, q.Queue)
		}
		seen[name], sources[i] = true, src
	}
	return sources, nil
}

// prepare validates the names, and applies the defaults and limits of a pop.
func (src *source) prepare() (err error) {
	src.Lease = min(max(src.Lease, 0), queentype.LeaseMax)
	src.Batch = min(max(src.Batch, 1), popBatchMax)
	src.UnorderedBatch = min(max(src.UnorderedBatch, 0), popBatchMax)
	src.Partitions = min(max(src.Partitions, 1), popPartitionsMax)
	if src.MaxBytes <= 0 || src.MaxBytes > popBytesMax {
		src.MaxBytes = popBytesMax
	}
	src.key, err = popKeyOf(&src.PopRequest)
	return err
}

func setsOf(sources []*source) []*popSet {
	sets := make([]*popSet, len(sources))
	for i, src := range sources {
		sets[i] = src.set
	}
	return sets
}
