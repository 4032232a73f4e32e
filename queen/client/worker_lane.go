package client

import (
	"context"
	"slices"
	"time"

	"queenmq/queen/api"
)

// task is a job in the worker's hands, from its pop until it is settled.
type task struct {
	job *Job // nil once it is no longer needed
	// id, partition and attempt are copied from job, which belongs to the handler.
	id, partition string
	attempt       int
	offset        int64

	lane     *lane
	ack      api.Ack
	finished bool                    // it has an outcome
	queued   bool                    // its ack has entered the queue of acks
	canceled bool                    // at the broker, so its ack has no effect
	cancel   context.CancelCauseFunc // of its handler, once that has started
	resent   bool                    // an earlier request may have acknowledged it
}

func (t *task) log() workerLog { return t.lane.lease.queue.log }

// lane is a sequence of jobs that run and are acknowledged one after another. It occupies one
// handler from its first job to its last.
type lane struct {
	lease      *lease
	tasks      []*task // not started
	bytes      int     // of their payloads when they were popped
	acking     int     // acks that are queued or in flight
	committing *task   // a job whose transaction waits for those acks
	confirming *task   // a job whose ack must show that its transaction has committed, before the next starts
}

// lanes counts a session's lanes.
type lanes struct {
	waiting      int // for a handler
	waitingBytes int
	running      int
}

// addLanes divides a batch into lanes. A partition is one lane if its order matters, to the group or
// to cumulative acks. Otherwise each job has a lane of its own.
func (s *session) addLanes(l *lease, batch *api.Batch) {
	byPartition := map[int64]*lane{}
	for i := range batch.Messages {
		m := &batch.Messages[i]
		job := &Job{
			Message: messageOf(&m.Message), Offset: m.Offset, CreatedAt: m.CreatedAt.Time, Attempt: m.DeliveryCount,
			LeaseID: l.id, PartitionID: m.PartitionID, LastAttempt: m.LastAttempt, schema: s.cfg.Schema,
		}
		ln := byPartition[m.PartitionID]
		if ln == nil {
			ln = &lane{lease: l}
			l.queue.waiting = append(l.queue.waiting, ln)
			s.lanes.waiting++
		}
		if !batch.Unordered || batch.CumulativeAck {
			byPartition[m.PartitionID] = ln
		}
		t := &task{job: job, id: job.ID, partition: job.Partition, attempt: job.Attempt, offset: job.Offset, lane: ln, ack: m.Ack("")}
		l.tasks = append(l.tasks, t)
		t.lane.tasks = append(t.lane.tasks, t)
		t.lane.bytes += len(job.Payload)
		s.lanes.waitingBytes += len(job.Payload)
	}
}

// startJobs gives the free handlers to the oldest waiting lanes of the first queues.
func (s *session) startJobs() {
	for i := 0; s.lanes.waiting > 0 && s.freeHandlers() > 0; {
		q := s.queues[i]
		if len(q.waiting) == 0 {
			i++
			continue
		}
		ln := q.waiting[0]
		q.waiting[0], q.waiting = nil, q.waiting[1:]
		s.lanes.waiting--
		s.lanes.waitingBytes -= ln.bytes
		s.lanes.running++
		s.runNext(ln)
	}
}

// runNext starts the next job of a lane that has a handler.
func (s *session) runNext(ln *lane) {
	l := ln.lease
	if time.Now().After(l.expires) { // the process may have been suspended
		s.loseLease(l, "it was not extended in time")
	}
	for len(ln.tasks) > 0 && ln.tasks[0].canceled {
		s.queueAck(ln.tasks[0], unstarted)
		ln.tasks = ln.tasks[1:]
	}
	if len(ln.tasks) == 0 || l.ctx.Err() != nil || s.stopping || ln.stale() {
		s.endLane(ln)
		return
	}
	t := ln.tasks[0]
	ln.tasks = ln.tasks[1:]
	began := time.Now()
	s.callHandler(t, func(o outcome) {
		l.queue.observe(time.Since(began))
		// A stopping worker pops nothing more, and its handler may not have started the job. A delay
		// would reset the job's count of expired leases.
		if !s.stopping {
			o = o.yielding()
		}
		if t.canceled {
			o = interrupted
		}
		if o.status != statusCompleted || len(t.job.results) == 0 {
			s.jobEnded(t, o)
			return
		}
		ln.committing = t
		if ln.acking == 0 {
			s.commit(ln)
		}
	})
}

// jobEnded queues a job's ack and continues its lane. An ordered lane stops at the first job that
// does not complete, unless that was canceled.
func (s *session) jobEnded(t *task, o outcome) {
	s.logFailure(t, o)
	t.ack.Receipt = o.status == statusCompleted && t.job.completing
	s.queueAck(t, o)
	switch ln := t.lane; {
	case t.ack.Receipt && !ln.lease.unordered && len(ln.tasks) > 0:
		ln.confirming = t
	case o.status == statusCompleted || t.canceled || ln.lease.unordered:
		s.runNext(ln)
	default:
		s.endLane(ln)
	}
}

// resumeLane continues or ends the lane that has waited for a job's ack, if one has.
func (s *session) resumeLane(t *task, completed bool) {
	ln := t.lane
	if ln.confirming != t {
		return
	}
	ln.confirming = nil
	if completed {
		s.runNext(ln)
	} else {
		s.endLane(ln)
	}
}

func (s *session) logFailure(t *task, o outcome) {
	if o.status == statusFailed || o.status == statusDead {
		t.log().warn("job failed", "id", t.id, "partition", t.partition, "attempt", t.attempt, "error", o.reason)
	}
}

// endLane frees a lane's handler and returns the jobs that it has not started.
func (s *session) endLane(ln *lane) {
	s.lanes.running--
	s.returnTasks(ln)
}

func (s *session) returnTasks(ln *lane) {
	for _, t := range ln.tasks {
		s.queueAck(t, unstarted)
	}
	ln.tasks = nil
}

// returnWaiting returns the jobs of the matching lanes that wait for a handler.
func (s *session) returnWaiting(match func(*lane) bool) {
	for _, q := range s.queues {
		q.waiting = slices.DeleteFunc(q.waiting, func(ln *lane) bool {
			if !match(ln) {
				return false
			}
			s.lanes.waiting--
			s.lanes.waitingBytes -= ln.bytes
			s.returnTasks(ln)
			return true
		})
	}
}

// stale reports whether a lane's jobs have waited too long to start, behind unexpectedly slow ones.
func (ln *lane) stale() bool { return time.Now().After(ln.lease.startBy) }

// returnStale returns the stale lanes that wait for a handler.
func (s *session) returnStale() {
	for _, q := range s.queues {
		if len(q.waiting) > 0 && q.waiting[0].stale() {
			q.jobTime = max(q.jobTime, prefetchTime)
		}
	}
	s.returnWaiting((*lane).stale)
}
