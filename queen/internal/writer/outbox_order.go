package writer

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/delay"
)

// A push from SQL gets its offset only when a broker publishes it. In a queue with order by key, a later push, Kafka
// record or timer of the same key waits for that. The call that appends a row also deletes it, so a row that is gone has the
// lower offset.

const (
	outboxPollMin = 2 * time.Millisecond
	outboxPollMax = 50 * time.Millisecond
	outboxWaitMax = 10 * time.Second // the wait normally takes one poll of the outbox
	// outboxKeyBytesMax limits the keys that are copied from a batch. A batch with more waits for the rows of all keys.
	outboxKeyBytesMax = 1 << 20
	outboxKeyOverhead = 32
)

// lastInOutbox returns the id of the last outbox row up to last that has one of the keys in q, or 0. Nil stands for all keys.
func (w *Writer) lastInOutbox(ctx context.Context, q *catalog.Queue, keys [][]byte, last int64) (int64, error) {
	var h store.OutboxHorizon
	if known := q.Outbox.Load(); known != nil {
		h = *known
	}
	var row store.OutboxKeys
	if err := w.catalog.Retry(ctx, func(ctx context.Context) (err error) {
		row, err = w.db.LastInOutbox(ctx, q.Name(), keys, last, h)
		return err
	}); err != nil {
		return 0, dbcall.Wrap("read the outbox", err)
	}
	q.Outbox.Store(&row.OutboxHorizon)
	return row.Last, nil
}

// awaitOutbox returns once the committed pushes from SQL up to the row last are in the log, if they have one of the keys.
func (w *Writer) awaitOutbox(ctx context.Context, q *catalog.Queue, keys [][]byte, last int64, deadline time.Time) (err error) {
	for pause := outboxPollMin; ; pause = min(2*pause, outboxPollMax) {
		last, err = w.lastInOutbox(ctx, q, keys, last) // later rows need not come first
		if err != nil || last == 0 {
			return err
		}
		delay.Sleep(ctx, min(pause, time.Until(deadline)))
		if ctx.Err() != nil || !time.Now().Before(deadline) {
			return fmt.Errorf("%w: an earlier message with the same key was pushed to %q from SQL, and still waits in the outbox; retry", queentype.ErrUnavailable, q.Name())
		}
	}
}

// awaitPushedKeys makes the pushes of a view follow the outbox.
func (w *Writer) awaitPushedKeys(ctx context.Context, v *queueView) error {
	if len(v.ordered) == 0 {
		return nil
	}
	return w.awaitOutbox(ctx, v.queue, v.ordered, math.MaxInt64, time.Now().Add(outboxWaitMax))
}

// outboxChecks has the last keyed outbox row of each queue, or 0, from a time after some writes have arrived. The outbox
// seldom has one, so the writes to all partitions of a queue share one query.
type outboxChecks map[*catalog.Queue]int64

// awaitScannedKeys is awaitOutbox for keys that are read only if the outbox has keyed rows for q. It then calls beforeWait.
func (w *Writer) awaitScannedKeys(
	ctx context.Context, checks *outboxChecks, q *catalog.Queue, scan catalog.KeyScan, deadline time.Time, beforeWait func(),
) (err error) {
	last, checked := (*checks)[q]
	if !checked {
		last, err = w.lastInOutbox(ctx, q, nil, math.MaxInt64)
		if err != nil {
			return err
		}
		if *checks == nil {
			*checks = outboxChecks{}
		}
		(*checks)[q] = last
	}
	if last == 0 {
		return nil
	}
	beforeWait()
	var keys [][]byte
	size := 0
	err = scan(func(key []byte) bool {
		size += len(key) + outboxKeyOverhead
		if size > outboxKeyBytesMax {
			keys = nil
			return false
		}
		keys = append(keys, bytes.Clone(key))
		return true
	})
	if err != nil || size == 0 {
		return err
	}
	return w.awaitOutbox(ctx, q, keys, last, deadline)
}

// followOutbox makes a valid Kafka batch follow the outbox.
func (w *Writer) followOutbox(ctx context.Context, from *origin, group *entryGroup, q *catalog.Queue, batch []byte) error {
	err := w.retrier(from.sentOnce).WhileUnavailable(ctx, from.deadline, func() error {
		return w.awaitScannedKeys(ctx, &group.outbox, q, w.batchKeys(ctx, batch), from.accepted.Add(outboxWaitMax), func() { w.enqueueGroup(ctx, group) })
	})
	if from.sentOnce {
		return nil // its client never retries, so a refusal would lose the batch
	}
	return err
}

// FollowOutbox waits for the outbox rows that the messages of shares must follow, and returns the shares that may be
// published. It gives the others an Err, as if their partitions were locked.
func FollowOutbox[S embedsShare](ctx context.Context, p *Publisher, shares []S, timeout time.Duration) (ready []S) {
	var checks outboxChecks
	deadline := time.Now().Add(timeout)
	for _, s := range shares {
		share := s.share()
		share.Err = nil
		if q := share.Partition.Queue; q.Desc.Load().Options.Order == queentype.OrderKey {
			share.Err = p.writer.awaitScannedKeys(ctx, &checks, q, share.keys, deadline, func() {})
		}
		if share.Err == nil {
			ready = append(ready, s)
		}
	}
	return ready
}

// keys is the catalog.KeyScan of a share.
func (s *PartitionShare) keys(add func([]byte) bool) error {
	for _, r := range s.Routes {
		key := r.Message().Key
		more := key == nil || add(key)
		if !more {
			break
		}
	}
	return nil
}
