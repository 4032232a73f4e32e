package suite

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// These cases assume the bounds that Apache Kafka ships with.
var groupConfigCases = []Case{
	{"group-configs/stored-listed-and-enforced", groupConfigLifecycle},
	{"group-configs/bounds-and-refusals", groupConfigRefusals},
}

const groupResource = kmsg.ConfigResourceTypeGroupConfig

func (w *Wire) alterGroupConfigs(group string, validate bool, changes ...Change) int16 {
	return w.Alter(w.T.Max(kmsg.IncrementalAlterConfigs, Newest), validate, Alteration(groupResource, group, changes...))[group]
}

// awaitGroupConfigs waits until exactly these configs, as sorted name=value, are set.
func (w *Wire) awaitGroupConfigs(group string, want ...string) {
	w.T.Until(fmt.Sprintf("%s has %q", group, want), func() bool {
		described := w.Describe(w.T.Max(kmsg.DescribeConfigs, Newest), groupResource, group)
		var got []string
		for _, c := range described.Configs {
			if c.Source == kmsg.ConfigSourceGroupConfig {
				got = append(got, c.Name+"="+deref(c.Value))
			}
		}
		slices.Sort(got)
		return described.ErrorCode == 0 && slices.Equal(got, want)
	})
}

func groupConfigLifecycle(_ context.Context, t *T) {
	const heartbeat, session = "consumer.heartbeat.interval.ms", "consumer.session.timeout.ms"
	listVersion := t.Max(kmsg.ListConfigResources, Newest)
	w, group := t.Place()
	t.WantCode("validate", w.alterGroupConfigs(group, true, Change{"share.isolation.level", OpSet, "read_committed"}), 0)
	t.WantCode("set", w.alterGroupConfigs(group, false, Change{heartbeat, OpSet, "7000"}, Change{session, OpSet, "50000"}), 0)
	w.awaitGroupConfigs(group, heartbeat+"=7000", session+"=50000")
	t.Until("the group is listed", func() bool {
		list := &kmsg.ListConfigResourcesRequest{ResourceTypes: []int8{int8(groupResource)}}
		return listVersion == 0 || slices.ContainsFunc(Ask[*kmsg.ListConfigResourcesResponse](w, list, listVersion).ConfigResources,
			func(r kmsg.ListConfigResourcesResponseConfigResource) bool { return r.Name == group })
	})
	m := t.Consumer(w, group, t.Topic(1))
	t.Until("the member gets the interval", func() bool { return m.send(m.request(0)).HeartbeatIntervalMillis == 7000 })
	m.leave(-1)
	t.WantCode("delete the group", t.deleteGroup(w, group), 0)
	w.awaitGroupConfigs(group, heartbeat+"=7000", session+"=50000")

	replace := &kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{{
		ResourceType: groupResource, ResourceName: group, Configs: []kmsg.AlterConfigsRequestResourceConfig{{Name: session, Value: new("55000")}},
	}}}
	t.WantCode("replace", Ask[*kmsg.AlterConfigsResponse](w, replace, t.Max(kmsg.AlterConfigs, Newest)).Resources[0].ErrorCode, 0)
	w.awaitGroupConfigs(group, session+"=55000")
	t.WantCode("delete", w.alterGroupConfigs(group, false, Change{session, OpDelete, ""}), 0)
	w.awaitGroupConfigs(group)
}

func groupConfigRefusals(_ context.Context, t *T) {
	w, group := t.Place()
	invalid, malformed := kerr.InvalidConfig.Code, kerr.InvalidRequest.Code
	for name, bounds := range map[string][2]int{
		"consumer.session.timeout.ms": {45_000, 60_000}, "consumer.heartbeat.interval.ms": {5_000, 15_000},
		"share.session.timeout.ms": {45_000, 60_000}, "share.heartbeat.interval.ms": {5_000, 15_000},
		"share.record.lock.duration.ms": {15_000, 60_000}, "share.delivery.count.limit": {2, 10}, "share.partition.max.record.locks": {100, 4_000},
	} {
		for value, want := range map[int]int16{bounds[0] - 1: invalid, bounds[0]: 0, bounds[1]: 0, bounds[1] + 1: invalid} {
			t.WantCode(fmt.Sprint(name, "=", value), w.alterGroupConfigs(group, true, Change{name, OpSet, fmt.Sprint(value)}), want)
		}
	}
	for c, want := range map[Change]int16{
		{"share.auto.offset.reset", OpSet, "by_duration:P1DT2H"}: 0,
		{"share.auto.offset.reset", OpSet, "none"}:               invalid,
		{"share.auto.offset.reset", OpAppend, "latest"}:          invalid,
		{"share.auto.offset.reset", OpSet, ""}:                   malformed,
		{"share.isolation.level", OpSet, "serializable"}:         invalid,
		{"no.such.config", OpSet, "1"}:                           invalid,
		{"no.such.config", OpDelete, ""}:                         0,
	} {
		t.WantCode(fmt.Sprint(c), w.alterGroupConfigs(group, true, c), want)
	}
	t.WantCode("alter the empty name", w.alterGroupConfigs("", true, Change{"share.auto.offset.reset", OpSet, "latest"}), malformed)
	t.WantCode("describe the empty name", w.Describe(t.Max(kmsg.DescribeConfigs, Newest), groupResource, "").ErrorCode, malformed)
}
