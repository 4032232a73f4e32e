package jobs

import (
	"context"

	"queenmq/queen/queentype"
	"queenmq/store"
)

// addLimit sets Job.WaitsFor of a job that is waiting or retrying, unless something else keeps it from starting.
func (s *scope) addLimit(ctx context.Context, j *queentype.Job) error {
	if j.Behind != nil || !j.NextRun.IsZero() || j.Paused || j.Kafka {
		return nil
	}
	limits, err := store.Query[string](ctx, s.cfg.DB, store.JobLimitSQL, store.Args{{"partition", j.PartitionID}, {"group", s.Group}})
	if err == nil {
		j.WaitsFor = queentype.Limit(limits[0])
	}
	return err
}
