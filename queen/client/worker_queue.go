package client

import (
	"slices"
	"time"

	"queenmq/queen/api"
)

// workQueue is what a session knows about one of its queues.
type workQueue struct {
	name    string
	log     workerLog
	waiting []*lane // for a handler, oldest first

	backlog               bool          // its last pop was full, so the next need not wait
	unordered, cumulative bool          // as its last batch reported
	jobTime               time.Duration // moving average of the handler's duration
	spread                int           // how many partitions an ordered pop can expect to find

	hint          hint
	brokerWarning string // the warning of a pop that was logged last
	missing       bool   // that it does not exist has been logged
}

// observe adapts the size of pops to a job that has ended.
func (q *workQueue) observe(took time.Duration) {
	q.jobTime += (min(took, 8*prefetchTime) - q.jobTime) / 8
}

// popRequest is a queue's part of a pop.
type popRequest struct {
	queue            *workQueue
	jobs, partitions int
}

// planPop returns the queues that the next pop names, in order of priority. It is empty if the worker can take no job.
func (s *session) planPop() (plan []popRequest) {
	free := s.freeHandlers()
	if s.isolation.state != isolationOff {
		return s.planIsolatedPop(free - s.lanes.waiting)
	}
	wanted := 0
	for _, q := range s.queues {
		free -= len(q.waiting)
		jobs, partitions := s.popSize(q, free)
		if jobs <= 0 && len(q.waiting) > 0 { // the jobs of later queues would only wait behind these
			break
		}
		// A queue without room still gets one job before a later one gets any. Otherwise the prefetch of short jobs would starve it.
		plan = append(plan, popRequest{q, max(jobs, 1), max(partitions, 1)})
		if jobs > 0 {
			wanted = len(plan)
		}
	}
	return plan[:wanted]
}

func (s *session) planIsolatedPop(free int) (plan []popRequest) {
	if free <= 0 || !s.isolation.allowsPop(time.Now(), len(s.leases)) {
		return nil
	}
	for _, q := range s.queues {
		if !s.isolation.seeking() || q.name == s.isolation.queue {
			plan = append(plan, popRequest{q, 1, 1})
		}
	}
	return plan
}

// popSize returns how many jobs and partitions of a queue the worker can take, given the handlers that no job waits for.
// jobs is 0 or less if none.
func (s *session) popSize(q *workQueue, free int) (jobs, partitions int) {
	perHandler := int(min(max(prefetchTime/max(q.jobTime, 1), 1), prefetchPerHandlerMax))
	switch {
	case q.unordered && !q.cumulative:
		jobs = free
		if s.lanes.waitingBytes < prefetchBytesMax {
			jobs += min((perHandler-1)*s.cfg.Concurrency, prefetchJobsMax)
		}
		if free <= 0 && !q.backlog { // a job that arrives later should go to an idle worker
			return 0, 0
		}
		return min(jobs, popJobsMax), unorderedPartitionsMax
	case free <= 0:
		return 0, 0
	case q.unordered:
		return perHandler, 1
	}
	// The broker fills a batch from the first partition before it takes the next, and that
	// partition occupies only one handler.
	partitions = min(free, q.spread, popPartitionsMax)
	return min(partitions*perHandler, max(partitions, prefetchJobsMax)), partitions
}

// noteResponse records what the response to a pop shows about its queues, and returns the one that the batch is from, if any.
// batch is empty after a failure.
func noteResponse(plan []popRequest, batch *api.Batch) *workQueue {
	for _, r := range plan {
		if q := r.queue; !q.missing && slices.Contains(batch.Missing, q.name) {
			q.missing = true
			q.log.warn("the queue does not exist; waiting until it is created. If that is unexpected, check its name and the broker's URL")
		}
	}
	for _, r := range plan {
		served := len(batch.Messages) > 0 && batch.Queue == r.queue.name
		r.queue.backlog = served && len(batch.Messages) >= r.jobs
		if served {
			r.queue.missing = false
			return r.queue
		}
	}
	return nil
}
