package jobs

import (
	"context"

	"queenmq/queen/queentype"
)

// addLimit sets Job.WaitsFor of a job that is waiting or retrying, unless something else keeps it from starting.
func (s *scope) addLimit(ctx context.Context, j *queentype.Job) error {
	if j.Behind != nil || !j.NextRun.IsZero() || j.Paused || j.Kafka {
		return nil
	}
	limit, err := s.cfg.DB.JobLimit(ctx, s.in(j.PartitionID))
	if err == nil {
		j.WaitsFor = queentype.Limit(limit)
	}
	return err
}
