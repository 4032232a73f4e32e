package client

import (
	"context"
	"slices"
	"time"

	"queenmq/queen/api"
)

// A job can be canceled at the broker while the worker holds it. The worker learns that from the next
// extension of the lease, or from the job's ack. The lease keeps its other jobs.

// extension is the response to an extension. The list is not in api.LeaseExtended, which must stay comparable.
type extension struct {
	api.LeaseExtended
	Canceled []struct {
		PartitionID int64 `json:"partitionId,string"`
		Offset      int64 `json:"offset"`
	} `json:"canceled"`
}

func (c *Client) extend(ctx context.Context, lease string, d time.Duration) (extension, error) {
	return call[extension](ctx, c, "POST", Path(nil, "lease", lease, "extend"), map[string]int64{"seconds": wholeSeconds(d)})
}

// cancelJobs ends the handlers of the jobs that an extension reports, and keeps the others from starting.
func (s *session) cancelJobs(l *lease, got *extension) {
	for _, c := range got.Canceled {
		at := slices.IndexFunc(l.tasks, func(t *task) bool { return t.ack.PartitionID == c.PartitionID && t.offset == c.Offset })
		if at < 0 || l.tasks[at].finished {
			continue
		}
		t := l.tasks[at]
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
