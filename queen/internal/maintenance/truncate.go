package maintenance

import (
	"context"
	"fmt"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/model"
	"queenmq/queen/queentype"
)

// ToLogEnd, as Truncation.Before, deletes all messages.
const ToLogEnd = -1

// Truncate raises log start offsets. Lower offsets become unreadable at once, and
// retention deletes their rows later. The ids of deleted messages are still deduplicated.
// Unfinished replays of lower offsets become dead letters again.
func (svc *Retention) Truncate(ctx context.Context, ts []queentype.Truncation) []queentype.Truncated {
	out := make([]queentype.Truncated, len(ts))
	resolver := svc.catalog.Resolver(len(ts), func(i int) queentype.QueueRef { return ts[i].Partition.Queue })
	writable := map[*catalog.Queue]bool{}
	for i, t := range ts {
		out[i].LogStart, out[i].Err = svc.truncate(ctx, resolver, writable, t)
	}
	return out
}

func (svc *Retention) truncate(ctx context.Context, resolver *catalog.Resolver, writable map[*catalog.Queue]bool, t queentype.Truncation) (int64, error) {
	p, err := resolver.Partition(ctx, t.Partition)
	if err == nil {
		err = svc.catalog.RequireWritable(ctx, p.Queue)
	}
	if err != nil {
		return -1, err
	}
	if o := p.Queue.Describe().Options; o.CleanupCompact && !o.CleanupDelete {
		return -1, fmt.Errorf("%w: %q is only compacted; add delete to its cleanup.policy to delete records", model.ErrPolicy, p.Queue.Name())
	}
	ms, err := svc.db.Marks(ctx, []int64{p.ID})
	if err != nil {
		return -1, dbcall.Wrap("read log end offset", err)
	}
	m := ms[0]
	if !m.Found {
		return -1, catalog.UnknownQueueError(t.Partition.Queue)
	}
	to := t.Before
	if to == ToLogEnd {
		to = m.NextOffset
	}
	if to < 0 || to > m.NextOffset {
		return -1, fmt.Errorf("%w: offset %d is outside the log's range, %d to %d", model.ErrOffsetOutOfRange, t.Before, m.LogStart, m.NextOffset)
	}
	// The cache may predate the start of a mirror. A topic that has records cannot become one, so one
	// reload after reading a log end above 0 settles it for the whole queue.
	if m.NextOffset > 0 && !writable[p.Queue] {
		if err := svc.catalog.Reload(ctx, p.Queue); err != nil {
			return -1, err
		}
		if p.Queue.Describe().Mirrored {
			return -1, model.MirroredError(p.Queue.Name())
		}
		writable[p.Queue] = true
	}
	start, err := svc.db.PurgeLog(ctx, p.ID, to, t.Time)
	if err != nil {
		return -1, dbcall.Wrap("purge", err)
	}
	p.Observe(m.Incarnation, start, m.NextOffset, m.Txn)
	svc.logCache.InvalidateBelow(p.ID, start)
	return start, nil
}
