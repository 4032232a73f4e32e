//go:build long

package consume_test

import (
	"errors"
	"testing"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

func TestMetricsShowTheMirrorsThatNeedAttention(t *testing.T) {
	t.Parallel()
	const limit = 24 // a quarter holds the series of two mirrors
	got, series := scrape(t, storetest.Isolated(t), limit, func(e *enginetest.Broker) {
		var errs []error
		for _, name := range []string{"behind", "close", "promoted", "stopped"} {
			enginetest.CreateTopic(t, e, name, 1)
			errs = append(errs, e.BeginMirror(t.Context(), queentype.MirrorSpec{Topic: name, Partitions: 1}))
		}
		errs = append(errs, e.ReportMirrors(t.Context(), []store.MirrorReport{
			{Topic: "behind", Lag: 90}, {Topic: "close", Lag: 2}, {Topic: "promoted", Error: "why"}, {Topic: "stopped", Error: "why"},
		}), e.PromoteMirror(t.Context(), "promoted", store.Promotion{}))
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	})
	got.want(t, samples{
		"queen_mirror_topics": 3, "queen_mirror_stopped_topics": 1,
		"queen_mirror_lag behind": 90, "queen_mirror_stopped behind": 0, "queen_mirror_stopped stopped": 1,
	})
	age := got["queen_mirror_report_age_seconds behind"]
	if _, found := got["queen_mirror_lag close"]; found || series > limit || age <= 0 || got["queen_mirror_oldest_report_seconds"] < age {
		t.Errorf("%d series with a topic: %v", series, got)
	}
}
