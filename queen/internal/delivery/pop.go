package delivery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/schedule"
	"queenmq/queen/internal/share"
	"queenmq/queen/queentype"
	"queenmq/store/delay"
)

// Defaults and limits of Pop.
const (
	popBatchMax      = 10_000
	popBytesMax      = 32 << 20
	popPartitionsMax = 256
	autoAckLease     = 30 * time.Second // covers the time between an AutoAck claim and its ack
	// yieldFor is how long a pop pauses to give other pops a turn under a queue's lease limit. It is long enough for
	// the refused pops of all brokers to try again.
	yieldFor = schedule.LimitRecheck + 2*popTick
	// keySearchTimeout is how long a pop may keep reading past messages that wait for their keys, unless its own wait is
	// longer. It then responds without messages, and the next pop continues from there.
	keySearchTimeout = 5 * time.Second
)

// pop is one call of Pop. One goroutine owns it.
type pop struct {
	*source // the one that the current step tries
	sources []*source
	list    *schedule.List[*catalog.Partition]
	wake    chan struct{} // capacity 1
	arrived time.Time
	carried *carriedAcks

	waits        context.Context // ends the wait for messages, but no SQL call; see PopFrom
	ageOnArrival time.Duration   // how long the pop had already waited when PopFrom was called
	leases       *LeaseIDs       // Origin.Leases; nil unless the pop was forwarded
	claims       uint16          // how many lease ids have been derived from leases
	handover     *Handover       // nil unless the pop was forwarded

	attempt *attempt // the partitions that the current step tries
	readErr error    // the error of the first partition that could not be read
	overdue bool     // the pop has used up keySearchTimeout and its own wait, and must respond
}

// Pop leases one batch from each of up to r.Partitions partitions, under a single lease. With r.Queues, they are
// partitions of the first of those queues that has messages.
// It waits up to r.Wait without holding a database connection, and returns no batches on
// timeout. A missing queue counts as empty. A canceled caller gets no lease.
func (svc *Leases) Pop(ctx context.Context, r queentype.PopRequest) ([]queentype.Popped, error) {
	got, _, err := svc.PopFrom(ctx, ctx, r, Origin{})
	return got, err
}

// PopFrom is Pop for a request that may have been at another broker. It returns a Handover if o.Leases is set. The
// context waits governs only the wait for messages, and must end no later than ctx. Ending it earlier interrupts no SQL
// call.
func (svc *Leases) PopFrom(ctx, waits context.Context, r queentype.PopRequest, o Origin) ([]queentype.Popped, *Handover, error) {
	p := &pop{wake: make(chan struct{}, 1), arrived: time.Now(), waits: waits, ageOnArrival: o.Age, leases: o.Leases}
	if o.Leases != nil {
		p.handover = &Handover{}
	}
	got, err := svc.runPop(ctx, p, &r)
	if len(got) > 0 && p.handover == nil && !r.AutoAck {
		if err := svc.markLastAttempts(ctx, p.key.group, got); err != nil {
			svc.Release(ctx, got[0].LeaseID)
			return nil, nil, err
		}
	}
	return got, p.handover, err
}

func (svc *Leases) runPop(ctx context.Context, p *pop, r *queentype.PopRequest) (got []queentype.Popped, err error) {
	p.sources, err = sourcesOf(r)
	if err != nil {
		return nil, err
	}
	p.source = p.sources[0]
	p.carried = svc.carry(ctx, r.Acks)
	defer svc.applyCarried(ctx, p.carried)
	if err := svc.readySet.join(p); err != nil {
		return nil, err
	}
	defer func() { svc.readySet.leave(p, err != nil) }()
	if p.key.queue == "" {
		due := svc.readySet.takeDueCheck(p.set)
		if due {
			if err := svc.prepareSets(ctx, []*popSet{p.set}); err != nil {
				return nil, err
			}
		}
	}
	if r.Wait > yieldFor && len(p.sources) == 1 { // the pause would delay other queues too
		yield := svc.readySet.takeYield(p.set)
		if yield {
			svc.applyCarried(ctx, p.carried)
			delay.Sleep(ctx, yieldFor)
		}
	}
	for _, src := range p.sources {
		svc.undos.Await(ctx, src.key.group)
	}
	return svc.runSteps(ctx, p)
}

// runSteps runs the steps that the scheduler chooses, until the pop has messages, fails or must respond without any.
func (svc *Leases) runSteps(ctx context.Context, p *pop) (got []queentype.Popped, err error) {
	leasing := queentype.WithLoadWait(ctx)
	for stopping := false; err == nil && len(got) == 0 && !stopping && !p.overdue; {
		if ctx.Err() != nil {
			return nil, fmt.Errorf("pop: %w", context.Cause(ctx))
		}
		for _, src := range p.sources {
			if err := svc.checkKind(ctx, src.set, p.arrived); err != nil {
				return nil, err
			}
		}
		step, sources := svc.readySet.next(p, svc.scanInterval())
		switch step.Action {
		case schedule.Lease:
			got, err = svc.lease(leasing, p)
		case schedule.Check:
			err = svc.checkPartitions(ctx, p)
		case schedule.SendAck:
			svc.applyCarried(ctx, p.carried)
		case schedule.Scan:
			err = svc.scanFor(ctx, sources, p.arrived)
		case schedule.Subscribe:
			err = svc.subscribeShared(ctx, setsOf(sources), p.arrived)
		case schedule.Wait:
			stopping, err = svc.wait(p, step.Wait)
		case schedule.Respond:
			return nil, p.readErr
		}
	}
	return got, err
}

// lease leases from the attempt's partitions in the way that the group's kind requires.
func (svc *Leases) lease(ctx context.Context, p *pop) ([]queentype.Popped, error) {
	defer svc.readySet.update(p.attempt.End)
	if p.attempt.Unordered {
		return svc.leaseUnordered(ctx, p)
	}
	return svc.claim(ctx, p, p.attempt.Partitions, p.Batch)
}

// wait waits until a parked pop is woken, for at most d. stopping means that the broker is shutting down.
func (svc *Leases) wait(p *pop, d time.Duration) (stopping bool, err error) {
	for _, src := range p.sources {
		svc.watch(src.set)
	}
	woken, err := svc.reader.Await(p.waits, p.wake, d)
	if err != nil || !woken && svc.reader.Stopping() {
		return true, err
	}
	svc.readySet.update(func(time.Time) {
		p.list.WaitEnded(woken)
		select {
		case <-p.wake: // discard a wake-up that arrived after the timeout
		default:
		}
	})
	return false, nil
}

// join adds a pop to the sets of its selections, until leave.
func (rs *ReadySet) join(p *pop) (err error) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	steps := make([]*schedule.Pop[*catalog.Partition], len(p.sources))
	for i, src := range p.sources {
		src.set, src.pin, err = rs.enter(src.key, popStart{p.arrived.Add(-p.ageOnArrival), src.From})
		if err != nil {
			unpin(p.sources[:i])
			return err
		}
		src.steps = src.set.turns.NewPop(schedule.Request{
			Arrived: p.arrived, Wait: src.Wait, Partitions: src.Partitions, SubscribeFirst: src.key.fromEnd, LoadWait: queentype.LoadWait, Wake: p.wake,
		})
		steps[i] = src.steps
	}
	p.list = schedule.NewList(steps)
	return nil
}

func (rs *ReadySet) leave(p *pop, failed bool) {
	rs.update(func(now time.Time) {
		p.list.Leave(failed, now)
		unpin(p.sources)
	})
}

// unpin lets the sets of sources be dropped. The caller holds the lock.
func unpin(sources []*source) {
	for _, src := range sources {
		src.set.pops.Remove(src.pin)
	}
}

// next returns a pop's next step, and the sources that it is for. every is the base interval of scans.
func (rs *ReadySet) next(p *pop, every time.Duration) (step schedule.Step[*catalog.Partition], sources []*source) {
	ack := p.carried.pending()
	var indexes []int
	rs.update(func(now time.Time) {
		step, indexes = p.list.Next(func(i int) schedule.Facts { return rs.facts(p.sources[i].set, ack, every, now) }, now)
	})
	for _, i := range indexes {
		sources = append(sources, p.sources[i])
	}
	p.source, p.attempt = sources[0], step.Attempt
	return step, sources
}

// facts returns what the scheduler must know of a set, for a pop that carries ack. The caller holds the lock.
func (rs *ReadySet) facts(s *popSet, ack *share.FastAck, every time.Duration, now time.Time) schedule.Facts {
	scans := s.scans.summary()
	facts := schedule.Facts{Fresh: s.turns.Fresh(scans, every, now), Recent: scans.Recent(every, now), Paging: scans.Paging, AckPending: ack != nil}
	if ack != nil && ack.Group == s.key.group {
		if leased, end, ok := rs.scheduler.Leased(ack.Group, ack.Partition); ok && ack.Last+1 < max(end, leased.Watermarks().LastStable()) {
			facts.AckFrees = ack.Partition
		}
	}
	return facts
}

// takeYield reports whether a pop should first wait for yieldFor.
func (rs *ReadySet) takeYield(s *popSet) bool {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	due := s.turns.TakeYield(time.Now())
	return due && slices.ContainsFunc(s.subscriptions.queues, func(q *catalog.Queue) bool { return q.Desc.Load().Options.MaxLeased > 0 })
}

// skipUnreadable makes a pop continue without a partition that it could not read. The pop fails with err only if no
// other partition has messages. A partition that is still loading is not an error.
func (svc *Leases) skipUnreadable(p *pop, partition *catalog.Partition, err error) {
	loading := errors.Is(err, queentype.ErrLoading)
	if !loading {
		p.readErr = cmp.Or(p.readErr, err)
	}
	p.attempt.Unreadable(partition, loading, time.Now())
}

// newPopped returns the batch of a pop in one partition, without its lease.
func newPopped(p *catalog.Partition, group string, msgs []queentype.StoredMessage) queentype.Popped {
	limit := p.Queue.Desc.Load().Options.MaxDeliveries
	return queentype.Popped{
		Queue: p.Queue.Name(), Partition: p.Name, PartitionID: p.ID, Group: group, Messages: msgs,
		LastDelivery: len(msgs) == 1 && limit > 0 && msgs[0].DeliveryCount >= limit,
	}
}
