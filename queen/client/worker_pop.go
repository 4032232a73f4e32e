package client

import (
	"context"
	"net/url"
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
	backlog  bool               // the last pop was full, so the next need not wait
	activeAt time.Time          // when the worker last held a job

	unordered, cumulative bool // as the last batch reported

	jobTime time.Duration // moving average of the handler's duration
	spread  int           // how many partitions an ordered pop can expect to find
}

// interrupt ends a long poll. Another pop is left to finish, because it may carry acks.
func (p *pops) interrupt() {
	if p.cancel != nil {
		p.cancel()
	}
}

// observe adapts the size of pops to a job that has ended.
func (p *pops) observe(took time.Duration) {
	p.jobTime += (min(took, 8*prefetchTime) - p.jobTime) / 8
}

// popSize returns how many jobs and partitions the worker can take. jobs is 0 or less if none.
func (s *session) popSize() (jobs, partitions int) {
	p := &s.pops
	perHandler := int(min(max(prefetchTime/max(p.jobTime, 1), 1), prefetchPerHandlerMax))
	free := s.freeHandlers() - len(s.lanes.waiting)
	switch {
	case s.isolation.state != isolationOff:
		if !s.isolation.allowsPop(time.Now(), len(s.leases)) {
			return 0, 0
		}
		return min(free, 1), 1
	case p.unordered && !p.cumulative:
		jobs = free
		if s.lanes.waitingBytes < prefetchBytesMax {
			jobs += min((perHandler-1)*s.cfg.Concurrency, prefetchJobsMax)
		}
		if free <= 0 && !p.backlog { // a job that arrives later should go to an idle worker
			return 0, 0
		}
		return min(jobs, popJobsMax), unorderedPartitionsMax
	case free <= 0:
		return 0, 0
	case p.unordered:
		return perHandler, 1
	}
	// The broker fills a batch from the first partition before it takes the next, and that
	// partition occupies only one handler.
	partitions = min(free, p.spread, popPartitionsMax)
	return min(partitions*perHandler, max(partitions, prefetchJobsMax)), partitions
}

// pop starts a pop if the worker can take more jobs. The pop carries the pending acks only if it does not wait.
func (s *session) pop() {
	p := &s.pops
	if p.inFlight || s.stopping || len(s.acks.pending) >= acksPendingMax {
		return
	}
	jobs, partitions := s.popSize()
	if jobs <= 0 {
		return
	}
	query, timeout := s.popQuery(jobs, partitions), s.requestTimeout()
	ctx, cancel := context.WithCancel(s.requests)
	var carried []*task
	var wait time.Duration
	var partition string
	switch {
	case s.isolation.seeking():
		partition = s.isolation.partition
	case p.backlog:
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
	p.inFlight = true
	s.spawn(func() {
		err = s.brokers.try(ctx, timeout, func(ctx context.Context, c *Client) (err error) {
			batch, err = c.AckAndPop(ctx, s.cfg.Queue, partition, query, acks...)
			if err == nil && !wellFormed(&batch) {
				return ErrBadResponse
			}
			return err
		})
	}, func() {
		canceled := ctx.Err() != nil
		cancel()
		p.inFlight, p.cancel = false, nil
		if len(carried) > 0 {
			s.handleAckResults(carried, batch.Acknowledgments, err)
		}
		p.backlog = err == nil && len(batch.Messages) >= jobs
		switch {
		case err == nil:
			p.failures = 0
			s.popped(&batch, sent)
			if len(batch.Messages) == 0 && time.Since(sent) < wait/2 {
				s.pausePops(backoffMin) // a broker that is stopping does not wait
			}
		case !canceled:
			s.requestFailed("pop", err)
			p.failures++
			s.pausePops(s.brokers.pause(p.failures, err))
		}
	})
}

func wellFormed(b *api.Batch) bool { return b.Success && (len(b.Messages) == 0 || b.LeaseID != nil) }

func (s *session) popQuery(jobs, partitions int) url.Values {
	query := url.Values{
		"batch": {strconv.Itoa(jobs)}, "partitions": {strconv.Itoa(partitions)},
		"leaseSeconds": {strconv.FormatInt(wholeSeconds(s.cfg.Lease), 10)},
	}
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

// popped takes in the response to a pop that was sent at the given time.
func (s *session) popped(batch *api.Batch, sent time.Time) {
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
	p.unordered, p.cumulative = batch.Unordered, batch.CumulativeAck
	s.hintConcurrency(batch)
	if batch.Warning != "" && batch.Warning != s.brokerWarning {
		s.brokerWarning = batch.Warning
		s.log.warn(batch.Warning)
	}
	l := s.newLease(batch, sent)
	p.spread = 2 * len(l.unfinished)
	s.addLanes(l, batch)
	switch {
	case s.stopping || state == isolationDraining:
		s.returnWaiting(func(ln *lane) bool { return ln.lease == l })
	case state == isolationAlone:
		m := &batch.Messages[0]
		s.log.warn("job runs alone, because its leases keep expiring", "id", messageOf(&m.Message).ID, "partition", m.Partition, "expiredLeases", m.ExpiredLeases)
	}
}
