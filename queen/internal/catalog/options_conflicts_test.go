package catalog

import (
	"strings"
	"testing"

	"queenmq/queen/queentype"
)

type settings map[string]any

func patchOf(values settings) *queentype.OptionsPatch {
	p := &queentype.OptionsPatch{Merge: true}
	for key, value := range values {
		queentype.OptionByKey(key).Set(p, value)
	}
	return p
}

func TestARequestIsWarnedOfOptionsWithoutEffect(t *testing.T) {
	t.Parallel()
	jobs, topic := settings(presets[PresetJobs]), settings{queentype.RetentionSeconds: queentype.TopicRetentionMs, "dedupWindowSeconds": 0}
	const set, alter = ", run: queen queue set q ", ", run: queen topic alter-config q --set "
	for _, c := range []struct {
		stored, request settings
		want            string // the parts of the only warning, separated by an ellipsis
	}{
		{nil, jobs, ""},
		{jobs, settings{"retryLimit": 24, "retryDelay": 3_600_000}, ""},
		{jobs, settings{"retryLimit": 25}, "retryLimit=25 has no effect with maxDeliveries=25. To allow 25 retries instead of 24" + set + "maxDeliveries=26"},
		{jobs, settings{"retryLimit": queentype.RetryLimitMax}, set + "maxDeliveries=0"},
		{jobs, settings{"maxDeliveries": 5}, ""},
		{jobs, settings{"retryDelayMax": 500}, ""},
		{nil, settings{"maxDeliveries": 2}, ""},
		{nil, settings{"maxDeliveries": 2, "retryLimit": queentype.DefaultRetryLimit}, set + "maxDeliveries=9"},
		{settings{"maxDeliveries": 2, "retryLimit": 9}, settings{"leaseTime": 5}, ""},
		{jobs, settings{"retryDelay": 7_200_000}, "retryDelay=2h is limited by retryDelayMax=1h…" + set + "retryDelayMax=4h"},
		{nil, settings{"retryBackoff": 2.0, "retryDelayMax": 500}, "retryBackoff=2 has no effect with retryDelayMax=500ms…" + set + "retryDelayMax=2s"},
		{settings{"retryDelay": 0}, settings{"retryJitter": 5, "retryDelayMax": 1000}, "retryDelayMax=1s and retryJitter=5 have no effect with retryDelay=0…" + set + "retryDelay=1s"},
		{jobs, settings{"retryLimit": 0}, ""},
		{settings{"retryLimit": 0}, settings{"retryDelay": 1000}, "retryDelay=1s has no effect with retryLimit=0"},
		{settings{"maxDeliveries": 1}, settings{"retryDelay": 1000}, "retryDelay=1s has no effect with maxDeliveries=1…" + set + "maxDeliveries=9"},
		{nil, settings{"deadLetterQueue": false}, set + "dlqAfterMaxRetries=false"},
		{nil, settings{"dlqAfterMaxRetries": false}, set + "deadLetterQueue=false"},
		{nil, settings{"deadLetterQueue": false, "dlqAfterMaxRetries": false}, ""},
		{nil, settings{"retentionEnabled": false, queentype.RetentionSeconds: -1, "retentionGroups": []string{}}, ""},
		{jobs, settings{"retentionEnabled": false}, ""},
		{nil, settings{"retentionEnabled": false, queentype.RetentionSeconds: 5000}, ""},
		{settings{"retentionEnabled": false}, jobs, "deleteCompleted=true has no effect with retentionEnabled=false…" + set + "retentionEnabled=true"},
		{topic, settings{"retentionEnabled": false}, ""},
		{jobs, settings{"cleanup.policy": "compact"}, ""},
		{topic, settings{"cleanup.policy": "compact"}, ""},
		{
			topic,
			settings{"cleanup.policy": "compact", "retentionBytes": 5},
			"retentionBytes=5 has no effect…To delete messages by retentionSeconds=7d and retentionBytes=5" + alter + "cleanup.policy=compact,delete",
		},
		{topic, settings{"min.compaction.lag.ms": 60_000}, "min.compaction.lag.ms=1m has no effect with cleanup.policy=delete"},
		{topic, settings{"dedupMaxIds": 5}, set + "dedupWindowSeconds=1h"},
		{nil, settings{"message.timestamp.type": "LogAppendTime", "message.timestamp.after.max.ms": 1}, alter + "message.timestamp.type=CreateTime"},
	} {
		p := patchOf(c.request)
		q := queentype.Queue{Name: "q", Options: p.Apply(patchOf(c.stored).Apply(queentype.DefaultOptions(), queentype.QueueOptions{}), queentype.QueueOptions{})}
		got := PatchRequest(p).Warnings(&q)
		if len(got) != min(len(c.want), 1) {
			t.Errorf("%v after %v: got %q, want %q", c.request, c.stored, got, c.want)
			continue
		}
		for part := range strings.SplitSeq(c.want, "…") {
			if !strings.Contains(strings.Join(got, ""), part) {
				t.Errorf("%v after %v: got %q, want %q", c.request, c.stored, got, part)
			}
		}
	}
}

func TestAnInheritedRetentionGetsNoWarning(t *testing.T) {
	t.Parallel()
	q := queentype.Queue{Name: "q", Options: patchOf(settings{"cleanup.policy": "compact", queentype.RetentionSeconds: 5000}).Apply(queentype.TopicOptions(), queentype.QueueOptions{})}
	q.Options.Configs = map[string]string{queentype.ClusterDefaultPrefix + "retention.ms": "5000"}
	if got := OptionWarnings(&q); got != nil {
		t.Errorf("inherited: %q", got)
	}
	q.Options.Configs["retention.ms"] = "5000"
	if got := OptionWarnings(&q); len(got) != 1 {
		t.Errorf("set on the topic: %q", got)
	}
}

func TestARequestWithConfigsIsWarnedInTheirNames(t *testing.T) {
	t.Parallel()
	q := queentype.Queue{Name: "q", Options: patchOf(settings{"cleanup.policy": "compact", queentype.RetentionSeconds: 86_400_000}).Apply(queentype.TopicOptions(), queentype.QueueOptions{})}
	got := ConfigsRequest(map[string]*string{"cleanup.policy": new("compact"), "retention.ms": new("1d")}).Warnings(&q)
	const want = "retention.ms=1d has no effect with cleanup.policy=compact. To delete messages by retention.ms=1d, " +
		"run: queen topic alter-config q --set cleanup.policy=compact,delete"
	if len(got) != 1 || got[0] != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
