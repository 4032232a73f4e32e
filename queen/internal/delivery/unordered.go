package delivery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/share"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// leaseUnordered leases messages for an unordered group from the partitions of the pop's attempt.
func (svc *Leases) leaseUnordered(ctx context.Context, r *pop) (got []queentype.Popped, err error) {
	s, parts := r.set, r.attempt.Partitions
	req := share.LeaseRequest{
		Group: s.key.group, Order: s.key.order, Lease: svc.leaseID(r, true), Duration: r.Lease, Forwarded: r.handover != nil,
		Partitions: parts, Batch: cmp.Or(r.UnorderedBatch, r.Batch), MaxBytes: r.MaxBytes, Room: r.Room,
	}
	if r.AutoAck {
		req.Duration = autoAckLease
	}
	if req.Room == nil {
		req.Room = &queentype.AnswerRoom{}
		defer req.Room.Release()
	}
	// If the queue has a lease limit, the carried ack is committed first. In a shared commit it might be skipped, and
	// its messages would then still count against the limit.
	unlimited := parts[0].Queue.Desc.Load().Options.MaxLeased == 0
	if ack := r.carried.pending(); unlimited && ack != nil && store.IsUnorderedLease(ack.Lease) && ack.Group == req.Group {
		req.Ack = ack
	} else {
		svc.applyCarried(ctx, r.carried)
	}
	results, err := svc.cfg.Shares.Lease(ctx, req)
	svc.applyCarried(ctx, r.carried)
	svc.readySet.update(func(now time.Time) { recordLeases(r.attempt, results, now) })
	counted := slices.ContainsFunc(results, func(l share.Leased) bool { return l.Counted })
	for i, l := range results {
		p := parts[i]
		if len(l.Messages) > 0 && l.Err == nil {
			batch := newPopped(p, r.Group, l.Messages)
			batch.Unordered, batch.CumulativeAck = !r.AutoAck, !r.AutoAck && p.Queue.Desc.Load().Options.CumulativeAck
			got = append(got, batch)
			if l.Uncounted != nil {
				r.handover.LastUnordered = l.Uncounted
			}
		}
		switch {
		case l.State == share.Paused, l.State == share.Limited, isDrained(&l):
		case l.BlockedByKeys:
			r.overdue = time.Since(r.arrived) > max(r.Wait, keySearchTimeout)
		case l.Err != nil:
			svc.skipUnreadable(r, p, l.Err)
		case l.State == share.Unsubscribed && !counted:
			// After a counted last attempt, subscribing is left to the next pop, because an error here would discard
			// that attempt.
			err = cmp.Or(err, svc.subscribeTo(ctx, s, []int64{p.Queue.ID}))
		}
	}
	if err == nil && !share.MaySend(ctx, counted) {
		err = fmt.Errorf("pop: %w", context.Cause(ctx))
	}
	if err != nil {
		svc.release(ctx, req.Group, req.Lease, nil)
		return nil, err
	}
	return svc.handOver(ctx, r, req.Group, req.Lease, got, nil, counted)
}

// recordLeases reports results to the scheduler. They belong to a prefix of the attempt's partitions.
func recordLeases(a *attempt, results []share.Leased, now time.Time) {
	for i := range results {
		p, l := a.Partitions[i], &results[i]
		if l.BlockedByKeys {
			a.Searching()
		}
		if len(l.Messages) > 0 || l.BlockedByKeys {
			a.Served(p)
			a.Together(p, l.PopTogether)
		}
		switch {
		case l.State == share.Paused:
			a.Paused(p)
		case l.Limit == queentype.LimitLeased:
			a.Limited(p, now)
		case l.Limit == queentype.LimitRate:
			a.RateLimited(p, l.Due, now)
		case l.State == share.Limited:
			a.PartitionLimited(p, l.Due, now)
		case isDrained(l) && l.Due > 0:
			a.Later(p, l.Due, 0, now)
		case isDrained(l):
			a.Drained(p)
		}
	}
}

func isDrained(l *share.Leased) bool {
	return l.State == share.Drained || errors.Is(l.Err, queentype.ErrUnknownQueue)
}

// returned tells the ready set and package share that a group may have messages available in a partition again. It
// follows an unordered group's ack, or the undo of any group's lease.
func (svc *Leases) returned(group string, partition int64) {
	p := svc.cfg.Shares.Invalidate(store.ShareKey{Partition: partition, Group: group})
	if p != nil {
		svc.readySet.OnOffsetMoved(group, p)
	} else {
		svc.readySet.released(group, partition)
	}
}

// stillLeased returns the acks of c whose messages the lease still holds.
func (svc *Leases) stillLeased(ctx context.Context, c *CursorAcks) (CursorAcks, error) {
	ranges, err := svc.db.LeasedRanges(ctx, c.Group, c.Partition, c.Lease, false)
	held := *c
	held.Index, held.Offsets, held.Outcomes, held.Reasons, held.DelaysMs = nil, nil, nil, nil, nil
	for n, offset := range c.Offsets {
		i, _ := slices.BinarySearchFunc(ranges, offset, func(r [2]int64, offset int64) int { return cmp.Compare(r[1], offset) })
		if i < len(ranges) && ranges[i][0] <= offset {
			held.Index, held.Offsets = append(held.Index, c.Index[n]), append(held.Offsets, offset)
			held.Outcomes, held.Reasons = append(held.Outcomes, c.Outcomes[n]), append(held.Reasons, c.Reasons[n])
			held.DelaysMs = append(held.DelaysMs, c.DelaysMs[n])
		}
	}
	return held, dbcall.Wrap("ack", err)
}
