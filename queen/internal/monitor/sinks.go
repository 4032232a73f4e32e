package monitor

import (
	"context"

	"queenmq/queen/queentype"
)

// addWaitingSinks adds the sinks that have waited longest, within an eighth of the series limit.
func (svc *Monitor) addWaitingSinks(ctx context.Context, s *topicSample) (series, omitted int) {
	ctx, cancel := context.WithTimeout(ctx, svc.cfg.CallTimeout)
	defer cancel()
	found, _ := svc.cfg.DB.WaitingSinks(ctx, "") // the store logs a failure, which must not hide the other metrics
	shown := found[:min(len(found), svc.cfg.SeriesMax/8)]
	for _, sink := range shown {
		label := ""
		if sink.Group != "" {
			label = groupLabel(queentype.DisplayGroup(sink.Group))
		}
		s.add(sinkWaiting, sink.Longest.Waited().Seconds(), label, sink.Topic)
	}
	return len(shown), len(found) - len(shown)
}
