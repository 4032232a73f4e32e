package monitor

import (
	"cmp"
	"context"
	"slices"

	"queenmq/queen/internal/dbcall"
	"queenmq/store"
)

const (
	mirrorSeries = 3 // per mirrored topic
	mirrorShare  = 4 // they take at most this fraction of the series limit
)

// addMirrors adds the series of the mirrors that are not promoted, and returns how many have a
// topic label. Those that most need attention come first.
func (svc *Monitor) addMirrors(ctx context.Context, s *topicSample) (series int, _ error) {
	ctx, cancel := context.WithTimeout(ctx, svc.cfg.CallTimeout)
	defer cancel()
	mirrors, err := svc.cfg.DB.Mirrors(ctx)
	if err != nil {
		return 0, dbcall.Wrap("list mirrors", err)
	}
	mirrors = slices.DeleteFunc(mirrors, func(m store.Mirror) bool { return m.PromotedAt != nil })
	slices.SortStableFunc(mirrors, func(a, b store.Mirror) int {
		return cmp.Or(cmp.Compare(stopped(&b), stopped(&a)), cmp.Compare(b.Lag, a.Lag))
	})
	var allStopped, oldest float64
	for i := range mirrors {
		m := &mirrors[i]
		age := m.Now.Sub(*cmp.Or(m.ReportedAt, &m.StartedAt)).Seconds()
		allStopped, oldest = allStopped+stopped(m), max(oldest, age)
		if series+mirrorSeries <= svc.cfg.SeriesMax/mirrorShare {
			series += mirrorSeries
			s.add(mirrorLag, float64(m.Lag), m.Topic)
			s.add(mirrorReportAge, age, m.Topic)
			s.add(mirrorStopped, stopped(m), m.Topic)
		}
	}
	s.add(mirroredTopics, float64(len(mirrors)))
	s.add(stoppedMirrors, allStopped)
	s.add(oldestReport, oldest)
	return series, nil
}

func stopped(m *store.Mirror) float64 {
	if m.Error != "" {
		return 1
	}
	return 0
}
