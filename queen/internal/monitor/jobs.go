package monitor

import (
	"cmp"
	"context"
	"slices"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/model"
	"queenmq/store"
)

// addJobs adds the series of the groups that are paused or have failing jobs. Each kind may use a quarter
// of limit, and the jobs that have failed most often come first.
func (svc *Service) addJobs(ctx context.Context, s *topicSample, limit int) (series, omitted int, _ error) {
	ctx, cancel := context.WithTimeout(ctx, svc.cfg.CallTimeout)
	defer cancel()
	failing, err := svc.cfg.DB.FailingJobs(ctx)
	if err != nil {
		return 0, 0, dbcall.Wrap("count failing jobs", err)
	}
	before := len(s.series)
	for _, g := range s.usage.Groups {
		switch {
		case !g.Paused:
		case len(s.series)-before < limit/4:
			s.add(groupPaused, 1, groupLabel(g.Group), g.Queue)
		default:
			omitted++
		}
	}
	names := make(map[int64]string, len(s.usage.Queues))
	for _, q := range s.usage.Queues {
		names[q.ID] = q.Queue
	}
	failing = slices.DeleteFunc(failing, func(f store.FailingJobs) bool { return names[f.Queue] == "" })
	slices.SortFunc(failing, func(a, b store.FailingJobs) int { return cmp.Compare(b.FailuresMax, a.FailuresMax) })
	fit := min(len(failing), limit/4/2)
	for _, f := range failing[:fit] {
		label := groupLabel(model.DisplayGroup(f.Group))
		s.add(groupFailingJobs, float64(f.Jobs), label, names[f.Queue])
		s.add(groupFailuresMax, float64(f.FailuresMax), label, names[f.Queue])
	}
	return len(s.series) - before, omitted + 2*(len(failing)-fit), nil
}
