package delivery

import (
	"context"
	"errors"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
)

// markLastAttempts sets LastAttempt in the leased messages of a pop. The client's broker calls it, so it works whichever
// release has served the pop. After an error, the caller must release the lease.
//
// Claims do not return failure counts. A message has failed at most once for each earlier delivery, so only one with more
// deliveries than the retry limit needs a query.
func (svc *Leases) markLastAttempts(ctx context.Context, group string, batches []queentype.Popped) error {
	var unsure []*queentype.StoredMessage
	var partitions, offsets []int64
	for _, b := range batches {
		q, err := svc.catalog.QueueUnchecked(ctx, queentype.QueueRef{Name: b.Queue})
		if errors.Is(err, queentype.ErrUnknownQueue) {
			continue
		}
		if err != nil {
			return err
		}
		retryLimit := q.Desc.Load().Options.RetryLimit
		for i := range b.Messages {
			switch m := &b.Messages[i]; {
			case b.LastDelivery, retryLimit == 0:
				m.LastAttempt = true
			case m.DeliveryCount > retryLimit:
				unsure, partitions, offsets = append(unsure, m), append(partitions, b.PartitionID), append(offsets, m.Offset)
			}
		}
	}
	if unsure == nil {
		return nil
	}
	err := svc.retrier.UntilKnown(ctx, func(ctx context.Context) error {
		last, err := svc.db.LastAttempts(ctx, group, partitions, offsets)
		for _, i := range last {
			unsure[i].LastAttempt = true
		}
		return err
	})
	return dbcall.Wrap("pop", err)
}
