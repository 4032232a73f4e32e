package delivery

import (
	"cmp"
	"context"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// StartWithin returns how soon popped jobs must start to keep their queues' rates, or 0 if they have none.
func (svc *Leases) StartWithin(ctx context.Context, got []queentype.Popped) (within time.Duration) {
	for i := range got {
		if i > 0 && got[i].Queue == got[i-1].Queue {
			continue
		}
		q, err := svc.catalog.QueueUnchecked(ctx, queentype.QueueRef{Name: got[i].Queue})
		if err != nil { // the messages are leased, so the pop must not fail
			continue
		}
		if d := q.Desc.Load().Options.StartWithin(); d > 0 {
			within = min(d, cmp.Or(within, d))
		}
	}
	return within
}

// refundHoles takes an ordered lease's offsets without a message back from the queue's rates, which have counted them
// as jobs. It is not retried, because a second refund would allow too many starts, whereas a lost one only delays some.
func (svc *Leases) refundHoles(ctx context.Context, p *catalog.Partition, group string, lease uuid.UUID, c *store.Claim, holes []int64) {
	n := 0
	for n < len(holes) && holes[n] <= c.End {
		n++
	}
	if n == 0 || !p.Queue.Desc.Load().Options.HasRates() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, svc.cfg.CallTimeout)
	defer cancel()
	_, err := store.Query[struct{}](ctx, svc.db, store.RatesRefundSQL, store.Args{{"lease", lease}, {"group", group}, {"partition", p.ID}, {"offsets", n}})
	if err != nil {
		svc.log.Debug("offsets without a message still count against the rate", "queue", p.Queue.Name(), "error", err)
	}
}
