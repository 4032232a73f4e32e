package client

import (
	"context"
	"net/url"
	"slices"
	"strconv"
	"time"

	"queenmq/queen/api"
	"queenmq/store/delay"
)

const (
	// pollWait is the longest wait of a pop.
	pollWait = 10 * time.Second

	// A worker leases as many jobs for each handler as it finishes in prefetchTime, so that short
	// jobs do not wait for a round trip each. The other limits bound the jobs that wait.
	prefetchTime          = 20 * time.Millisecond
	prefetchPerHandlerMax = 32
	prefetchJobsMax       = 256
	prefetchBytesMax      = 8 << 20
	// prefetchWaitMax is when a job that has not started is returned. Another worker may then take it, and the
	// next pop finds out whether it was canceled or its group paused meanwhile. A queue with a rate may allow less.
	prefetchWaitMax = time.Second

	popJobsMax             = 1000
	popPartitionsMax       = 256
	unorderedPartitionsMax = 16
)

// pops is the state of a session's pops. At most one is in flight.
type pops struct {
	inFlight bool
	cancel   context.CancelFunc // of a pop in flight that may wait
	failures int                // consecutive
	activeAt time.Time          // when the worker last held a job
	begun    bool               // a pop has been sent. The first does not wait, so that a missing queue is logged at once.
}

// interrupt ends a long poll. Another pop is left to finish, because it may carry acks.
func (p *pops) interrupt() {
	if p.cancel != nil {
		p.cancel()
	}
}

// pop starts a pop if the worker can take more jobs. The pop carries the pending acks only if it does not wait.
func (s *session) pop() {
	p := &s.pops
	if p.inFlight || s.stopping || len(s.acks.pending) >= acksPendingMax {
		return
	}
	plan := s.planPop()
	if len(plan) == 0 {
		return
	}
	query, timeout := s.popQuery(), s.requestTimeout()
	ctx, cancel := context.WithCancel(s.requests)
	var carried []*task
	var wait time.Duration
	var partition string
	switch {
	case s.isolation.seeking():
		partition = s.isolation.partition
	case !p.begun || slices.ContainsFunc(plan, func(r popRequest) bool { return r.queue.backlog }):
		carried = s.takeAcks()
	default:
		wait = s.popWait()
		query.Set("wait", "true")
		query.Set("timeout", strconv.FormatInt(wait.Milliseconds(), 10))
		p.cancel, timeout = cancel, timeout+wait
	}
	var batch api.Batch
	var err error
	acks, sent := acksOf(carried), time.Now()
	p.inFlight, p.begun = true, true
	s.spawn(func() {
		err = s.brokers.Try(ctx, timeout, func(ctx context.Context, c *Client) (err error) {
			batch, err = sendPop(ctx, c, plan, partition, query, acks)
			if err == nil && !wellFormed(&batch, plan) {
				return ErrBadResponse
			}
			return err
		})
	}, func() {
		canceled := ctx.Err() != nil
		cancel()
		p.inFlight, p.cancel = false, nil
		refused := refusesResult(err) && hasResults(carried) // the next pop will be without them
		if len(carried) > 0 {
			s.handleAckResults(carried, batch.Acknowledgments, err)
		}
		if err != nil {
			batch = api.Batch{}
		}
		from := noteResponse(plan, &batch)
		switch {
		case err == nil:
			p.failures = 0
			s.popped(from, &batch, sent)
			if len(batch.Messages) == 0 && time.Since(sent) < wait/2 {
				s.pausePops(backoffMin) // a broker that is stopping does not wait
			}
		case !canceled && !refused:
			s.requestFailed("pop", err)
			p.failures++
			s.pausePops(s.brokers.Pause(p.failures, err))
		}
	})
}

// sendPop uses the route for one queue where it can, because only that route can name a partition. It only reads the names of the queues.
func sendPop(ctx context.Context, c *Client, plan []popRequest, partition string, query url.Values, acks []api.Ack) (api.Batch, error) {
	if r := plan[0]; len(plan) == 1 {
		query.Set("batch", strconv.Itoa(r.jobs))
		query.Set("partitions", strconv.Itoa(r.partitions))
		return c.AckAndPop(ctx, r.queue.name, partition, query, acks...)
	}
	queues := make([]api.PopQueue, len(plan))
	for i, r := range plan {
		queues[i] = api.PopQueue{Queue: r.queue.name, Batch: r.jobs, Partitions: r.partitions}
	}
	return c.PopFirst(ctx, queues, query, acks...)
}

func wellFormed(b *api.Batch, plan []popRequest) bool {
	return b.Success && (len(b.Messages) == 0 || b.LeaseID != nil && slices.ContainsFunc(plan, func(r popRequest) bool { return r.queue.name == b.Queue }))
}

// popQuery returns the parameters that all queues share.
func (s *session) popQuery() url.Values {
	query := url.Values{"leaseSeconds": {strconv.FormatInt(wholeSeconds(s.cfg.Lease), 10)}}
	if s.cfg.Group != "" {
		query.Set("consumerGroup", s.cfg.Group)
	}
	if s.cfg.Order != "" {
		query.Set("order", s.cfg.Order)
	} else if s.cfg.Unordered {
		query.Set("ordered", "false")
	}
	return query
}

// popWait returns how long the next pop may wait without delaying the idle timeout.
func (s *session) popWait() time.Duration {
	switch {
	case s.cfg.IdleTimeout == 0:
		return pollWait
	case len(s.leases) > 0:
		return min(max(s.cfg.IdleTimeout, backoffMin), pollWait)
	}
	return min(max(s.cfg.IdleTimeout-time.Since(s.pops.activeAt)+time.Millisecond, 0), pollWait)
}

// pausePops delays the next pop.
func (s *session) pausePops(d time.Duration) {
	if s.stopping {
		return
	}
	p := &s.pops
	ctx, cancel := context.WithCancel(s.requests)
	p.inFlight, p.cancel = true, cancel
	s.spawn(func() { delay.Sleep(ctx, d) }, func() {
		cancel()
		p.inFlight, p.cancel = false, nil
	})
}

// popped takes in the response to a pop that was sent at the given time. q is the queue of the batch, or nil if that is empty.
func (s *session) popped(q *workQueue, batch *api.Batch, sent time.Time) {
	p := &s.pops
	onePartition := s.isolation.seeking()
	state := s.isolation.popped(time.Now(), batch, len(s.leases))
	if len(batch.Messages) == 0 {
		// Only a pop that began after the timeout shows that there is no job. It did not wait, so the
		// broker has asked the database and not only its ready set.
		idle := !onePartition && len(s.leases) == 0 && sent.Sub(p.activeAt) > s.cfg.IdleTimeout+time.Millisecond
		if idle && s.cfg.IdleTimeout > 0 {
			s.stop(nil)
		}
		return
	}
	q.unordered, q.cumulative = batch.Unordered, batch.CumulativeAck
	s.hintConcurrency(q)
	if batch.Warning != "" && batch.Warning != q.brokerWarning {
		q.brokerWarning = batch.Warning
		q.log.warn(batch.Warning)
	}
	if state == isolationDraining && !onePartition && len(s.leases) > 0 {
		q.log.warn("a job's leases keep expiring; no job starts until it can run by itself")
	}
	l := s.newLease(q, batch, sent)
	q.spread = 2 * len(l.unfinished)
	s.addLanes(l, batch)
	switch {
	case s.stopping || state == isolationDraining:
		s.returnWaiting(func(ln *lane) bool { return ln.lease == l })
	case state == isolationAlone:
		m := &batch.Messages[0]
		q.log.warn("job runs alone, because its leases keep expiring", "id", messageOf(&m.Message).ID, "partition", m.Partition, "expiredLeases", m.ExpiredLeases)
	}
}
