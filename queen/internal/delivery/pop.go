package delivery

import (
	"cmp"
	"container/list"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/schedule"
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
	queentype.PopRequest
	arrived time.Time
	carried *carriedAcks

	waits        context.Context // ends the wait for messages, but no SQL call; see PopFrom
	ageOnArrival time.Duration   // how long the pop had already waited when PopFrom was called
	leases       *LeaseIDs       // Origin.Leases; nil unless the pop was forwarded
	claims       uint16          // how many lease ids have been derived from leases
	handover     *Handover       // nil unless the pop was forwarded

	set     *popSet
	pin     *list.Element // the pop's entry in set.pops, which keeps the set in memory
	steps   *schedule.Pop[*catalog.Partition]
	attempt *attempt // the partitions that the current step tries
	readErr error    // the error of the first partition that could not be read
	overdue bool     // the pop has used up keySearchTimeout and its own wait, and must respond
}

// Pop leases one batch from each of up to r.Partitions partitions, under a single lease.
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
	p := &pop{PopRequest: r, arrived: time.Now(), waits: waits, ageOnArrival: o.Age, leases: o.Leases}
	if o.Leases != nil {
		p.handover = &Handover{}
	}
	got, err := svc.runPop(ctx, p)
	if len(got) > 0 && p.handover == nil && !r.AutoAck {
		group, _ := queentype.StoredHTTPGroup(r.Group) // runPop has checked the name
		if err := svc.markLastAttempts(ctx, group, got); err != nil {
			svc.Release(ctx, got[0].LeaseID)
			return nil, nil, err
		}
	}
	return got, p.handover, err
}

func (svc *Leases) runPop(ctx context.Context, p *pop) (got []queentype.Popped, err error) {
	r := &p.PopRequest
	key, err := popKeyOf(r)
	if err != nil {
		return nil, err
	}
	r.Lease = min(max(r.Lease, 0), queentype.LeaseMax)
	r.Batch = min(max(r.Batch, 1), popBatchMax)
	r.UnorderedBatch = min(max(r.UnorderedBatch, 0), popBatchMax)
	r.Partitions = min(max(r.Partitions, 1), popPartitionsMax)
	if r.MaxBytes <= 0 || r.MaxBytes > popBytesMax {
		r.MaxBytes = popBytesMax
	}
	p.carried = svc.carry(ctx, r.Acks)
	defer svc.applyCarried(ctx, p.carried)
	if err := svc.readySet.join(key, p); err != nil {
		return nil, err
	}
	defer func() { svc.readySet.leave(p, err != nil) }()
	if key.queue == "" {
		due := svc.readySet.takeDueCheck(p.set)
		if due {
			if err := svc.prepareSets(ctx, []*popSet{p.set}); err != nil {
				return nil, err
			}
		}
	}
	if r.Wait > yieldFor {
		yield := svc.readySet.takeYield(p.set)
		if yield {
			svc.applyCarried(ctx, p.carried)
			delay.Sleep(ctx, yieldFor)
		}
	}
	svc.undos.Await(ctx, key.group)
	return svc.runSteps(ctx, p)
}

// runSteps runs the steps that the scheduler chooses, until the pop has messages, fails or must respond without any.
func (svc *Leases) runSteps(ctx context.Context, p *pop) (got []queentype.Popped, err error) {
	leasing := queentype.WithLoadWait(ctx)
	for stopping := false; err == nil && len(got) == 0 && !stopping && !p.overdue; {
		if ctx.Err() != nil {
			return nil, fmt.Errorf("pop: %w", context.Cause(ctx))
		}
		if err := svc.checkKind(ctx, p.set, p.arrived); err != nil {
			return nil, err
		}
		step := svc.readySet.next(p, svc.scanInterval())
		switch step.Action {
		case schedule.Lease:
			got, err = svc.lease(leasing, p)
		case schedule.Check:
			err = svc.checkPartitions(ctx, p)
		case schedule.SendAck:
			svc.applyCarried(ctx, p.carried)
		case schedule.Scan:
			err = svc.scanFor(ctx, p)
		case schedule.Subscribe:
			err = svc.subscribeShared(ctx, p.set, p.arrived)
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
	svc.watch(p.set)
	woken, err := svc.reader.Await(p.waits, p.steps.Wake(), d)
	if err != nil || !woken && svc.reader.Stopping() {
		return true, err
	}
	svc.readySet.update(func(time.Time) {
		p.steps.WaitEnded(woken)
		select {
		case <-p.steps.Wake(): // discard a wake-up that arrived after the timeout
		default:
		}
	})
	return false, nil
}

// join adds a pop to the set of its selection, until leave.
func (rs *ReadySet) join(key popKey, p *pop) (err error) {
	p.set, p.pin, err = rs.enter(key, popStart{p.arrived.Add(-p.ageOnArrival), p.From})
	if err != nil {
		return err
	}
	p.steps = p.set.turns.NewPop(schedule.Request{
		Arrived: p.arrived, Wait: p.Wait, Partitions: p.Partitions, SubscribeFirst: key.fromEnd, LoadWait: queentype.LoadWait, Wake: make(chan struct{}, 1),
	})
	return nil
}

func (rs *ReadySet) leave(p *pop, failed bool) {
	rs.update(func(now time.Time) {
		p.steps.Leave(failed, now)
		p.set.pops.Remove(p.pin)
	})
}

// next returns a pop's next step. every is the base interval of scans.
func (rs *ReadySet) next(p *pop, every time.Duration) (step schedule.Step[*catalog.Partition]) {
	s, ack := p.set, p.carried.pending()
	rs.update(func(now time.Time) {
		facts := schedule.Facts{Fresh: s.turns.Fresh(s.scans.summary(), every, now), Paging: s.scans.partial != nil, AckPending: ack != nil}
		if ack != nil && ack.Group == s.key.group {
			if leased, end, ok := rs.scheduler.Leased(ack.Group, ack.Partition); ok && ack.Last+1 < max(end, leased.Watermarks().LastStable()) {
				facts.AckFrees = ack.Partition
			}
		}
		step = p.steps.Next(facts, now)
	})
	p.attempt = step.Attempt
	return step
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
