package monitor

import (
	"cmp"
	"context"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// readFailing counts the failing, held and expired jobs of the groups in a report.
func (svc *Monitor) readFailing(ctx context.Context, usage *queentype.Usage) ([]queentype.FailingJobs, error) {
	ctx, cancel := context.WithTimeout(ctx, svc.cfg.CallTimeout)
	defer cancel()
	failing, err := svc.cfg.DB.FailingJobs(ctx)
	if err != nil {
		return nil, dbcall.Wrap("count failing jobs", err)
	}
	held, err := svc.cfg.DB.HeldJobs(ctx)
	if err != nil {
		return nil, dbcall.Wrap("count held jobs", err)
	}
	counts := make(map[store.GroupQueue]queentype.FailingJobs, len(failing))
	for _, f := range failing {
		counts[f.GroupQueue] = queentype.FailingJobs{Jobs: f.Jobs, FailuresMax: f.FailuresMax}
	}
	for _, h := range held {
		key := store.GroupQueue{Queue: h.Queue, Group: h.Group}
		f := counts[key]
		f.Held, f.Expired = h.Held, h.Expired
		counts[key] = f
	}
	names := make(map[int64]string, len(usage.Queues))
	for _, q := range usage.Queues {
		names[q.ID] = q.Queue
	}
	var groups []queentype.FailingJobs
	for key, f := range counts {
		f.Group, f.Queue = queentype.DisplayGroup(key.Group), names[key.Queue]
		if f.Queue != "" {
			groups = append(groups, f)
		}
	}
	slices.SortFunc(groups, func(a, b queentype.FailingJobs) int {
		return cmp.Or(cmp.Compare(b.FailuresMax, a.FailuresMax), cmp.Compare(a.Group, b.Group), cmp.Compare(a.Queue, b.Queue))
	})
	return groups, nil
}

// addJobs adds the series of the groups that are paused or have held, expired or failing jobs. A quarter of limit
// is for pauses, one for held and expired jobs, and one for failing jobs, and the jobs that have failed most often come first.
func (s *topicSample) addJobs(limit int) (series, omitted int) {
	var paused, held, failing []prometheus.Metric
	for _, g := range s.usage.Groups {
		if g.Paused {
			paused = append(paused, groupPaused.with(1, groupLabel(g.Group), g.Queue))
		}
	}
	for _, f := range s.usage.Failing {
		label := groupLabel(f.Group)
		if f.Held > 0 {
			held = append(held, groupHeldJobs.with(float64(f.Held), label, f.Queue))
		}
		if f.Expired > 0 {
			held = append(held, groupExpiredJobs.with(float64(f.Expired), label, f.Queue))
		}
		if f.Jobs > 0 {
			failing = append(failing, groupFailingJobs.with(float64(f.Jobs), label, f.Queue), groupFailuresMax.with(float64(f.FailuresMax), label, f.Queue))
		}
	}
	quarter := limit / 4
	kept := slices.Concat(paused[:min(len(paused), quarter)], held[:min(len(held), quarter)], failing[:min(len(failing), quarter-quarter%2)])
	s.series = append(s.series, kept...)
	return len(kept), len(paused) + len(held) + len(failing) - len(kept)
}
