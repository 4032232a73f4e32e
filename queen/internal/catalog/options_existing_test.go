package catalog

import (
	"strings"
	"testing"

	"queenmq/queen/queentype"
)

func TestAPresetIsAdvisedOnlyForOptionsAtTheirDefault(t *testing.T) {
	t.Parallel()
	jobs := settings(presets[PresetJobs])
	for _, c := range []struct {
		created, tuned, given settings
		want                  string // the advised arguments
	}{
		{nil, nil, nil, "convert q --preset jobs"},
		{jobs, nil, nil, ""},
		{jobs, settings{"maxDeliveries": 5, "retryBackoff": 3.0}, nil, ""},
		{jobs, settings{"retryLimit": 100, "retryDelay": 7_200_000}, nil, ""},
		{jobs, settings{"maxDeliveries": 50, "deleteCompleted": false}, nil, "set q deleteCompleted=true"},
		{jobs, settings{"maxDeliveries": 50, "retryLimit": 40}, settings{"retryLimit": 30}, "set q retryLimit=30"},
		{jobs, settings{"maxDeliveries": 20, "retryLimit": 100}, nil, "set q maxDeliveries=101"},
		{jobs, settings{"maxDeliveries": 0, "retryLimit": 100}, nil, ""},
		{jobs, nil, settings{"order": "key"}, "convert q order=key --preset jobs"},
	} {
		created := patchOf(c.created).Apply(queentype.DefaultOptions(), queentype.QueueOptions{})
		q := queentype.Queue{Name: "q", Options: patchOf(c.tuned).Apply(created, queentype.QueueOptions{})}
		warning := strings.Join(OptionDifferences(&q, *patchOf(c.given), PresetJobs, false), "")
		if _, got, _ := strings.Cut(warning, "run: queen queue "); got != c.want {
			t.Errorf("%v after %v: got %q, want %q", c.given, c.tuned, warning, c.want)
		}
	}
}
