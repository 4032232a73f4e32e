package writer

import (
	"context"
	"sync/atomic"

	"queenmq/store"
)

// runBuilder sorts stored id hashes into runs in the background. Runs keep the duplicate
// search cheap when the dedup cache cannot narrow it.
type runBuilder struct {
	db     *store.DB
	due    chan int64 // partition ids; if it is full, the partition's next write tries again
	failed func(error)
}

// runsDueMax bounds the partitions that wait to be sorted.
const runsDueMax = 1024

func newRunBuilder(db *store.DB, failed func(error)) *runBuilder {
	return &runBuilder{db: db, due: make(chan int64, runsDueMax), failed: failed}
}

// stored counts ids stored in a partition that no run covers.
func (b *runBuilder) stored(partition int64, unsorted *atomic.Int64, ids int) {
	if ids == 0 {
		return
	}
	total := unsorted.Add(int64(ids))
	if total < store.RunIDs {
		return
	}
	select {
	case b.due <- partition:
		unsorted.Store(0)
	default:
	}
}

func (b *runBuilder) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case partition := <-b.due:
			for more := true; more && ctx.Err() == nil; {
				var err error
				more, err = b.db.BuildRun(ctx, partition)
				if err != nil {
					if ctx.Err() == nil {
						b.failed(err)
					}
					more = false
				}
			}
		}
	}
}
