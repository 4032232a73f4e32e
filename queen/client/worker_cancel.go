package client

import (
	"slices"

	"queenmq/queen/api"
)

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
		s.log.warn("job canceled", "id", t.id, "partition", t.partition)
	}
}
