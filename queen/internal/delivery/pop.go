package delivery

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"queenmq/queen/internal/delay"
	"queenmq/queen/internal/model"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// Defaults and limits of Pop.
const (
	popBatchMax      = 10_000
	popBytesMax      = 32 << 20
	popPartitionsMax = 256
	autoAckLease     = 30 * time.Second // covers the time between an AutoAck claim and its ack
)

// popKeyOf validates the request's names and returns its selection.
func popKeyOf(r *queentype.PopRequest) (k popKey, err error) {
	k.group, err = model.StoredHTTPGroup(r.Group)
	if err != nil {
		return k, err
	}
	k.queue, k.partition, k.namespace, k.task = r.Queue, r.Partition, r.Namespace, r.Task
	k.fromEnd = r.FromEnd && r.From.IsZero()
	if r.Among != nil {
		k.among = "\n" + strings.Join(*r.Among, "\n") + "\n"
	}
	if r.Ordered != nil {
		k.kind = store.GroupUnordered
		if *r.Ordered {
			k.kind = store.GroupOrdered
		}
	}
	switch {
	case r.Queue == "" && r.Namespace == "" && r.Task == "":
		return k, fmt.Errorf("%w: a pop must specify a queue, a namespace or a task", model.ErrInvalidRequest)
	case r.Queue == "" && r.Partition != "":
		return k, fmt.Errorf("%w: a pop that specifies a partition must also specify its queue", model.ErrInvalidRequest)
	}
	for _, n := range [...]struct{ what, name string }{
		{"queue", k.queue}, {"partition", k.partition}, {"namespace", k.namespace}, {"task", k.task},
	} {
		if n.name != "" {
			if err := model.ValidateName(n.what, n.name); err != nil {
				return k, err
			}
		}
	}
	return k, nil
}

// Pop leases one batch from each of up to r.Partitions partitions, under a single lease.
// It waits up to r.Wait without holding a database connection, and returns no batches on
// timeout. A missing queue counts as empty. A canceled caller gets no lease.
func (svc *Service) Pop(ctx context.Context, r queentype.PopRequest) ([]queentype.Popped, error) {
	key, err := popKeyOf(&r)
	if err == nil && key.kind == store.GroupUnordered {
		err = svc.cfg.Shares.CheckEnabled(ctx)
	}
	if err != nil {
		return nil, err
	}
	r.Lease = min(max(r.Lease, 0), model.LeaseMax)
	r.Batch = min(max(r.Batch, 1), popBatchMax)
	r.Partitions = min(max(r.Partitions, 1), popPartitionsMax)
	if r.MaxBytes <= 0 || r.MaxBytes > popBytesMax {
		r.MaxBytes = popBytesMax
	}
	arrived := time.Now()
	carried := svc.carry(ctx, r.Acks)
	defer svc.applyCarried(ctx, carried)
	s, entry, err := svc.readySet.enter(key, popStart{arrived, r.From})
	if err != nil {
		return nil, err
	}
	defer svc.readySet.leave(s, entry)
	if key.queue == "" {
		due := svc.readySet.takeDueCheck(s)
		if due {
			if err := svc.prepareSets(ctx, []*popSet{s}); err != nil {
				return nil, err
			}
		}
	}
	if r.Wait > yieldFor {
		yield := svc.readySet.takeYield(s, arrived)
		if yield {
			svc.applyCarried(ctx, carried)
			delay.Sleep(ctx, yieldFor)
		}
	}
	svc.undos.Await(ctx, key.group)
	p := &pop{r, &unreadable{}, carried}
	got, err := svc.leaseOrWait(ctx, p, s, arrived)
	if err != nil {
		p.unreadable.restore(svc.readySet, s)
	}
	return got, err
}

// pop is one call of Pop.
type pop struct {
	queentype.PopRequest
	unreadable *unreadable
	carried    *carriedAcks
}

// leaseOrWait is the long-poll loop. An unreadable partition fails the pop only if no other
// partition has messages. A download extends the wait, since the queue is not empty.
func (svc *Service) leaseOrWait(ctx context.Context, r *pop, s *popSet, arrived time.Time) ([]queentype.Popped, error) {
	w, skipped := &popWaiter{arrived: arrived, wake: make(chan struct{}, 1)}, r.unreadable
	leasing := model.WithLoadWait(ctx)
	for scanned, subscribed := false, false; len(skipped.failed) < unreadableMax; {
		if err := ctx.Err(); err != nil {
			return nil, fmt.Errorf("pop: %w", context.Cause(ctx))
		}
		if err := svc.checkKind(ctx, s, arrived); err != nil {
			return nil, err
		}
		parts := skipped.take(svc.readySet, s, r.Partitions, arrived)
		if len(parts) == 0 {
			parts = svc.readySet.freedBy(s, r.carried.pending())
		}
		if len(parts) > 0 {
			began := time.Now()
			got, err := svc.lease(leasing, r, s, parts)
			svc.readySet.tried(s, began)
			skipped.backOff(svc.readySet, s)
			if err != nil || len(got) > 0 {
				return got, err
			}
			continue
		}
		if r.carried.pending() != nil {
			svc.applyCarried(ctx, r.carried)
			continue
		}
		left := r.Wait - time.Since(arrived)
		if !scanned && (left <= 0 || skipped.err != nil || !svc.readySet.fresh(s, svc.scanInterval())) && !svc.readySet.saturated(s, arrived) {
			var err error
			scanned, err = svc.scanShared(ctx, s, arrived)
			if err != nil {
				return nil, err
			}
			continue
		}
		// The start of a group that gets only new messages cannot wait for the next scan.
		if !subscribed && (left <= 0 || s.key.fromEnd) {
			subscribed = true
			if err := svc.subscribeShared(ctx, s, arrived); err != nil {
				return nil, err
			}
			continue
		}
		if skipped.loading != nil {
			left = model.LoadWait
		} else if left < unreadableBackoff && skipped.err == nil {
			offered := svc.readySet.endBackoff(s)
			if offered {
				continue
			}
		}
		if left <= 0 || skipped.err != nil {
			break
		}
		parked := svc.readySet.park(s, w)
		if !parked {
			continue // a partition became ready
		}
		svc.watch(s)
		more, err := svc.reader.Await(ctx, w.wake, left)
		more = more || skipped.loading != nil && !svc.reader.Stopping()
		svc.readySet.unpark(s, w, err == nil && more)
		if err != nil || !more && svc.reader.Stopping() {
			return nil, err
		}
		if !more {
			return nil, cmp.Or(svc.subscribeShared(ctx, s, arrived), svc.checkKind(ctx, s, arrived))
		}
	}
	return nil, skipped.err
}
