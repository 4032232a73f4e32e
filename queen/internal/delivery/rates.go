package delivery

import (
	"cmp"
	"context"
	"slices"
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

// countedOffsets returns, by partition, how many offsets of ordered claims a rate has counted as jobs. It is nil without a rate.
func countedOffsets(parts []*catalog.Partition, claims []store.Claim) (counted map[int64]int) {
	for i := range claims {
		c := &claims[i]
		p := parts[slices.IndexFunc(parts, func(p *catalog.Partition) bool { return p.ID == c.Partition })]
		if !p.Queue.Desc.Load().Options.HasRates() {
			continue
		}
		n := len(slices.Concat(c.Replays...))
		if c.Replays == nil {
			first, _ := slices.BinarySearch(c.Acked, c.Next)
			end, _ := slices.BinarySearch(c.Acked, c.End+1)
			n = int(c.End-c.Next+1) - (end - first)
		}
		if counted == nil {
			counted = map[int64]int{}
		}
		counted[c.Partition] = n
	}
	return counted
}

// refundUnsent takes the offsets that a new lease will not deliver back from the rates. unsent counts them by partition.
// It does not retry, because a second refund would allow too many starts, whereas a lost one only delays some.
func (svc *Leases) refundUnsent(ctx context.Context, group string, lease uuid.UUID, unsent map[int64]int) {
	for partition, n := range unsent {
		if n <= 0 {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, svc.cfg.CallTimeout)
		err := svc.db.RefundRates(ctx, lease, group, partition, n)
		cancel()
		if err != nil {
			svc.log.Debug("offsets that were not delivered still count against a rate", "group", group, "error", err)
			return
		}
	}
}
