package mirror

import (
	"strings"
	"testing"
	"time"

	"queenmq/queen/api"
)

func TestATopicStallsWithoutASurvey(t *testing.T) {
	t.Parallel()
	p := adopted(rules{}, 0, api.MirrorTopicState{})
	for _, since := range []time.Time{t0, t0.Add(time.Hour)} { // the adoption, and then a survey
		if got := p.topic.stalled(since.Add(surveyAgeMax)); got != "" {
			t.Errorf("at the limit: %s", got)
		}
		if got := p.topic.stalled(since.Add(surveyAgeMax + time.Second)); !strings.Contains(got, "could not be read for 16s") {
			t.Errorf("after the limit: got %q, want a stall of 16s", got)
		}
		p.surveyedAt = t0.Add(time.Hour)
	}
}
