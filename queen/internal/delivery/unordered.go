package delivery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/model"
	"queenmq/queen/internal/share"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// lease leases from candidates in the way that the group's kind requires. A lease has one
// kind, so candidates that differ from the first return to the ready set.
func (svc *Service) lease(ctx context.Context, r *pop, s *popSet, parts []*catalog.Partition) ([]queentype.Popped, error) {
	rs := svc.readySet
	rs.mu.Lock()
	unordered := s.unordered(parts[0])
	var signals []uint64
	parts = slices.DeleteFunc(parts, func(p *catalog.Partition) bool {
		if s.unordered(p) != unordered {
			rs.markReady(s, p)
			return true
		}
		if unordered {
			signals = append(signals, s.signals[p.ID])
		}
		return false
	})
	rs.mu.Unlock()
	if unordered {
		return svc.leaseUnordered(ctx, r, s, parts, signals)
	}
	return svc.claim(ctx, r, s, parts)
}

// unordered reports whether several pops may lease from p at once. The caller holds the lock.
func (s *popSet) unordered(p *catalog.Partition) bool {
	return s.key.kind == store.GroupUnordered || len(s.kinds) > 0 && s.kinds[p.Queue.ID] == store.GroupUnordered
}

// leaseUnordered is claim for an unordered group. signals holds each candidate's entry of
// s.signals from before the attempt.
func (svc *Service) leaseUnordered(ctx context.Context, r *pop, s *popSet, parts []*catalog.Partition, signals []uint64) (got []queentype.Popped, err error) {
	req := share.LeaseRequest{
		Group: s.key.group, Lease: store.NewUnorderedLease(), Duration: r.Lease, Partitions: parts, Batch: r.Batch, MaxBytes: r.MaxBytes, Room: r.Room,
	}
	if r.AutoAck {
		req.Duration = autoAckLease
	}
	if req.Room == nil {
		req.Room = &queentype.AnswerRoom{}
		defer req.Room.Release()
	}
	// An ack that shares the commit may be skipped, and its messages would then count against the limit.
	unlimited := parts[0].Queue.Desc.Load().Options.MaxLeased == 0
	if ack := r.carried.pending(); unlimited && ack != nil && store.IsUnorderedLease(ack.Lease) && ack.Group == req.Group && ack.Partition == parts[0].ID {
		req.Ack = ack
	} else {
		svc.applyCarried(ctx, r.carried)
	}
	requested := time.Now()
	results, err := svc.cfg.Shares.Lease(ctx, req)
	svc.applyCarried(ctx, r.carried)
	counted := slices.ContainsFunc(results, func(l share.Leased) bool { return l.Counted })
	for i, l := range results {
		p := parts[i]
		if len(l.Messages) > 0 && l.Err == nil {
			batch := newPopped(p, r.Group, l.Messages)
			batch.Unordered, batch.CumulativeAck = !r.AutoAck, !r.AutoAck && p.Queue.Desc.Load().Options.CumulativeAck
			got = append(got, batch)
		}
		switch {
		case l.Paused:
			svc.readySet.paused(s, p.Queue, requested)
			continue
		case l.Limited:
			svc.readySet.limited(s, p.Queue, requested)
		case l.Drained || errors.Is(l.Err, model.ErrUnknownQueue):
			svc.readySet.drained(s, p, signals[i], l.Due)
			continue
		case l.Err != nil:
			r.unreadable.add(p, l.Err)
			continue
		case l.Unsubscribed && !counted: // otherwise left to the next pop, since a failure would discard the attempt
			err = cmp.Or(err, svc.subscribeTo(ctx, s, []int64{p.Queue.ID}))
		}
		svc.readySet.add(s, p) // the next waiter tries for more
	}
	svc.readySet.addFirst(s, parts[len(results):])
	if err == nil && !share.MaySend(ctx, counted) {
		err = fmt.Errorf("pop: %w", context.Cause(ctx))
	}
	if err != nil {
		svc.release(ctx, req.Group, req.Lease, nil)
		return nil, err
	}
	return svc.handOver(ctx, r, req.Group, req.Lease, got, nil)
}

// addFirst puts candidates that a pop did not reach at the front, so that they are not starved.
func (rs *ReadySet) addFirst(s *popSet, parts []*catalog.Partition) {
	if len(parts) == 0 {
		return
	}
	rs.mu.Lock()
	defer rs.mu.Unlock()
	moved := make(map[int64]bool, len(parts))
	for _, p := range parts {
		rs.markReadyBelow(s, p, math.MaxInt) // it has not had its turn
		moved[p.ID] = true
	}
	s.removeReady(func(p *catalog.Partition) bool { return moved[p.ID] })
	s.ready = slices.Insert(s.ready, 0, parts...)
	for _, p := range parts {
		s.readyIn[p.Queue.ID]++
	}
}

// drained removes an unordered partition from the ready ones, until due if that is not 0. It
// stays if it was marked ready during the attempt that found it empty.
func (rs *ReadySet) drained(s *popSet, p *catalog.Partition, signal uint64, due time.Duration) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if s.signals[p.ID] != signal {
		return
	}
	delete(s.signals, p.ID)
	for i := len(s.ready) - 1; i >= 0 && s.isReady[p.ID]; i-- { // take has moved it to the back
		if s.ready[i].ID == p.ID {
			s.ready = slices.Delete(s.ready, i, i+1)
			s.readyIn[p.Queue.ID]--
			break
		}
	}
	delete(s.isReady, p.ID)
	if due > 0 {
		rs.deferFor(s, p, due)
	}
}

// returned reports that an unordered group may have messages available in a partition again.
func (svc *Service) returned(group string, partition int64) {
	p := svc.cfg.Shares.Invalidate(store.ShareKey{Partition: partition, Group: group})
	if p != nil {
		svc.readySet.OnOffsetMoved(group, p)
	} else {
		svc.readySet.freed(group, partition)
	}
}

// stillLeased returns the acks of c whose messages its lease holds. A repeated id counts by its
// first copy, so that a resent ack is not moved to another message.
func (svc *Service) stillLeased(ctx context.Context, c *CursorAcks) (CursorAcks, error) {
	ranges, err := svc.db.LeasedRanges(ctx, c.Group, c.Partition, c.Lease)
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

// readUnorderedLease is readLease for an unordered group.
func (svc *Service) readUnorderedLease(ctx context.Context, k ackKey) (leasedBatch, error) {
	ranges, err := svc.db.AwaitedRanges(ctx, k.group, k.partition, k.lease)
	if len(ranges) == 0 {
		return leasedBatch{}, dbcall.Wrap("resolve ids", err)
	}
	msgs, err := svc.reader.ReadIDs(ctx, k.partition, ranges)
	if err != nil {
		return leasedBatch{}, err
	}
	var logged leasedBatch
	logged.index(msgs)
	replayed, err := svc.cfg.Shares.ReplayedIDs(ctx, store.ShareKey{Partition: k.partition, Group: k.group}, logged.absent(ranges))
	if err != nil {
		return leasedBatch{}, err
	}
	msgs = append(msgs, replayed...)
	slices.SortFunc(msgs, func(a, b queentype.StoredMessage) int { return cmp.Compare(a.Offset, b.Offset) })
	return svc.leases.put(leaseKey{k.lease, k.partition}, msgs), nil
}
