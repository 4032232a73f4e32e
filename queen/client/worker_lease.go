package client

import (
	"cmp"
	"context"
	"slices"
	"time"

	"queenmq/queen/api"
)

// extendTimeoutMin is the least time that a worker allows for a lease extension.
const extendTimeoutMin = 500 * time.Millisecond

// lease is the result of one pop.
type lease struct {
	id        string
	queue     *workQueue
	unordered bool
	startBy   time.Time // a job that has not started by then is returned

	// ctx is the parent of its handlers' contexts. It ends with ErrLeaseLost or ErrShutdown.
	ctx    context.Context
	cancel context.CancelCauseFunc

	tasks      []*task
	unfinished map[int64]int // by partition id, the jobs that have no outcome yet
	unsettled  int           // the jobs whose ack may still be sent

	expires   time.Time // by the worker's clock, and no later than the broker's expiry
	extendAt  time.Time
	extending bool
	lost      bool // another worker may have some of its jobs
	abandoned bool // none of its acks may be sent
}

func (s *session) newLease(q *workQueue, batch *api.Batch, sent time.Time) *lease {
	now := time.Now()
	l := &lease{
		id: *batch.LeaseID, queue: q, unordered: batch.Unordered,
		unfinished: map[int64]int{}, unsettled: len(batch.Messages),
	}
	l.startBy = now.Add(min(cmp.Or(time.Duration(batch.StartWithinMs)*time.Millisecond, prefetchWaitMax), prefetchWaitMax))
	// A long poll hides when the lease began, but the broker sends none that is a quarter used.
	s.renewed(l, now.Add(-min(now.Sub(sent), s.cfg.Lease/4)))
	l.ctx, l.cancel = context.WithCancelCause(s.handlers)
	for i := range batch.Messages {
		l.unfinished[batch.Messages[i].PartitionID]++
	}
	s.leases[l] = struct{}{}
	return l
}

// renewed sets the times of a lease that was granted or extended no earlier than at.
func (s *session) renewed(l *lease, at time.Time) {
	l.expires, l.extendAt = at.Add(s.cfg.Lease-s.tick()), at.Add(s.cfg.Lease/3)
}

// finish records that a job has an outcome, so that its ack may end the lease in its partition.
func (l *lease) finish(t *task) {
	if t.finished {
		return
	}
	t.finished = true
	l.unfinished[t.ack.PartitionID]--
	if l.unfinished[t.ack.PartitionID] == 0 {
		delete(l.unfinished, t.ack.PartitionID)
	}
}

// maintainLeases extends the leases that are due, and gives up those that have expired.
func (s *session) maintainLeases() {
	now := time.Now()
	for l := range s.leases {
		switch {
		case l.lost:
		case now.After(l.expires):
			s.loseLease(l, "it was not extended in time")
		case !l.extending && now.After(l.extendAt):
			s.extend(l)
		}
	}
}

func (s *session) extend(l *lease) {
	var got api.LeaseExtended
	var err error
	sent := time.Now()
	l.extending = true
	s.spawn(func() {
		err = s.brokers.Try(s.requests, min(max(s.cfg.Lease/5, extendTimeoutMin), s.requestTimeout()), func(ctx context.Context, c *Client) (err error) {
			got, err = c.ExtendLease(ctx, l.id, s.cfg.Lease)
			return err
		})
	}, func() {
		l.extending = false
		s.cancelJobs(l, &got)
		switch {
		case err != nil:
			s.requestFailed("extend lease", err)
			l.extendAt = time.Now().Add(s.tick())
		case got.Renewed < len(l.unfinished):
			// The response does not name the partitions, so all of them count as lost.
			s.loseLease(l, "the broker has ended it")
		case got.Renewed == 0 && len(got.Completed) == 0:
			l.extendAt = l.expires // only acks remain, and they may be what ended it
		default:
			s.renewed(l, sent)
		}
	})
}

// loseLease cancels the lease's handlers and starts none of its other jobs. Their acks are still
// sent once, in case the broker holds part of the lease.
func (s *session) loseLease(l *lease, reason string) {
	if l.lost || l.unsettled == 0 {
		return
	}
	l.queue.log.warn("lease lost; its jobs may run again", "reason", reason, "jobs", l.unsettled)
	l.lost = true
	l.cancel(ErrLeaseLost)
	s.returnWaiting(func(ln *lane) bool { return ln.lease == l })
}

// abandonLease lets a lease expire without further acks. It is needed when the outcome of one ack
// stays unknown, because a later cumulative ack would then complete that job too.
func (s *session) abandonLease(l *lease, reason string) {
	l.abandoned = true
	s.loseLease(l, reason)
}

// settle records that the worker has nothing more to send for a job.
func (s *session) settle(t *task) {
	ln, l := t.lane, t.lane.lease
	l.finish(t)
	l.unsettled--
	if l.unsettled == 0 {
		l.cancel(nil)
		delete(s.leases, l)
		s.pops.activeAt = time.Now()
	}
	if t.queued {
		ln.acking--
		if ln.acking == 0 && ln.committing != nil {
			s.commit(ln)
		}
	}
}

// A job can be canceled at the broker while the worker holds it. The worker learns that from the next
// extension of the lease, or from the job's ack. The lease keeps its other jobs. A job also leaves
// the lease if its handler goes on for a second after it has committed with Complete.

// unfinishedAt returns the job at a place, or nil if the lease lacks it or it has an outcome.
func (l *lease) unfinishedAt(p api.JobPosition) *task {
	at := slices.IndexFunc(l.tasks, func(t *task) bool { return t.ack.PartitionID == p.PartitionID && t.offset == p.Offset })
	if at < 0 || l.tasks[at].finished {
		return nil
	}
	return l.tasks[at]
}

// cancelJobs ends the handlers of the jobs that an extension reports as canceled, and keeps the others from
// starting. The handler of a completed job goes on.
func (s *session) cancelJobs(l *lease, got *api.LeaseExtended) {
	for _, c := range got.Completed {
		if t := l.unfinishedAt(c); t != nil {
			l.finish(t)
		}
	}
	for _, c := range got.Canceled {
		t := l.unfinishedAt(c)
		if t == nil {
			continue
		}
		s.noteCanceled(t)
		l.finish(t)
		if t.cancel != nil {
			t.cancel(ErrJobCanceled)
		}
	}
}

func (s *session) noteCanceled(t *task) {
	if !t.canceled {
		t.canceled = true
		t.log().warn("job canceled", "id", t.id, "partition", t.partition)
	}
}
