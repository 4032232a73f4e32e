package monitor

import (
	"cmp"
	"context"
	"slices"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/model"
	"queenmq/store"
)

type heldCount struct {
	Queue int64
	Group string
	Jobs  int64
}

var heldJobs = store.Query[struct{}, heldCount]("jobs_held")

// addJobs adds the series of the groups that are paused or have held or failing jobs. Each kind may use a quarter
// of limit, and the jobs that have failed most often come first.
func (svc *Service) addJobs(ctx context.Context, s *topicSample, limit int) (series, omitted int, _ error) {
	ctx, cancel := context.WithTimeout(ctx, svc.cfg.CallTimeout)
	defer cancel()
	failing, err := svc.cfg.DB.FailingJobs(ctx)
	if err != nil {
		return 0, 0, dbcall.Wrap("count failing jobs", err)
	}
	held, err := heldJobs(ctx, svc.cfg.DB, struct{}{})
	if err != nil {
		return 0, 0, dbcall.Wrap("count held jobs", err)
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
	for i, h := range slices.DeleteFunc(held, func(h heldCount) bool { return names[h.Queue] == "" }) {
		if i < limit/4 {
			s.add(groupHeldJobs, float64(h.Jobs), groupLabel(model.DisplayGroup(h.Group)), names[h.Queue])
		} else {
			omitted++
		}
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
