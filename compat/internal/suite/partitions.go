package suite

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var partitionCases = []Case{
	{"partitions/create", createPartitions},
	{"partitions/create-refusals", createPartitionsRefusals},
	{"records/delete", deleteRecords},
	{"groups/list-with-filters", listGroups},
	{"groups/delete", deleteGroups},
	{"offsets/delete", deleteOffsets},
}

func (w *Wire) widen(version int16, validate bool, topic string, count int32, replicas ...[]int32) int16 {
	req := kmsg.NewPtrCreatePartitionsRequest()
	req.TimeoutMillis, req.ValidateOnly = 15_000, validate
	rt := kmsg.NewCreatePartitionsRequestTopic()
	rt.Topic, rt.Count = topic, count
	for _, r := range replicas {
		rt.Assignment = append(rt.Assignment, kmsg.CreatePartitionsRequestTopicAssignment{Replicas: r})
	}
	req.Topics = append(req.Topics, rt)
	r := Ask[*kmsg.CreatePartitionsResponse](w, req, version)
	if len(r.Topics) != 1 {
		w.T.Fatalf("CreatePartitions of one topic returned %d", len(r.Topics))
	}
	return r.Topics[0].ErrorCode
}

func createPartitions(_ context.Context, t *T) {
	tp := t.Topic(1)
	t.produceTo(tp, 0, "before")
	w := t.Control()
	offered, _ := t.offers(kmsg.CreatePartitions)
	n := int32(1)
	for v := offered.Min; v <= t.Max(kmsg.CreatePartitions, Newest); v++ {
		n++
		t.WantCode(fmt.Sprintf("validate v%d", v), w.widen(v, true, tp.Name, n), 0)
		t.WantCode(fmt.Sprintf("create v%d", v), w.widen(v, false, tp.Name, n), 0)
	}
	if again := t.Await(tp.Name, int(n)); again.ID != tp.ID {
		t.Errorf("the topic has another id")
	}
	for p := range n {
		t.produceTo(tp, p, "after")
	}
	t.WantStored(tp, 0, 2)
	t.WantStored(tp, n-1, 1)
}

// produceTo stores one record.
func (t *T) produceTo(tp Topic, partition int32, value string) {
	w := t.DialTo(t.leader(tp.Name, partition))
	got := w.Produce(tp, t.Max(kmsg.Produce, Newest), -1, Part{partition, Values(value).Encode()})
	t.WantCode("produce", got[0].ErrorCode, 0)
}

func createPartitionsRefusals(_ context.Context, t *T) {
	tp := t.Topic(2)
	w := t.Control()
	v := t.Max(kmsg.CreatePartitions, Newest)
	for _, validate := range []bool{true, false} {
		t.WantCode("the current partition count", w.widen(v, validate, tp.Name, 2), kerr.InvalidPartitions.Code)
		t.WantCode("fewer", w.widen(v, validate, tp.Name, 1), kerr.InvalidPartitions.Code)
		t.WantCode("none", w.widen(v, validate, tp.Name, 0), kerr.InvalidPartitions.Code)
		t.WantCode("an unknown topic", w.widen(v, validate, t.name("compat-missing"), 2), kerr.UnknownTopicOrPartition.Code)
		t.WantCode("two added, one assigned", w.widen(v, validate, tp.Name, 4, []int32{1}), kerr.InvalidReplicaAssignment.Code)
		t.WantCode("assigned to an unknown broker", w.widen(v, validate, tp.Name, 3, []int32{9999}), kerr.InvalidReplicaAssignment.Code)
		t.WantCode("assigned to no broker", w.widen(v, validate, tp.Name, 3, []int32{}), kerr.InvalidReplicaAssignment.Code)
	}
	t.Await(tp.Name, 2)
}

func deleteRecords(_ context.Context, t *T) {
	tp := t.Topic(1)
	for range 10 {
		t.produceTo(tp, 0, "x")
	}
	w := t.DialTo(t.leader(tp.Name, 0))
	offered, _ := t.offers(kmsg.DeleteRecords)
	for v := offered.Min; v <= t.Max(kmsg.DeleteRecords, Newest); v++ {
		f := func(what, topic string, partition int32, before int64, code int16, low int64) {
			got := w.DeleteRecords(topic, v, partition, before)
			t.WantCode(fmt.Sprintf("%s v%d", what, v), got.ErrorCode, code)
			if got.LowWatermark != low {
				t.Errorf("%s v%d: low watermark %d, want %d", what, v, got.LowWatermark, low)
			}
		}
		at := int64(v) + 1
		f("some", tp.Name, 0, at, 0, at)
		f("again", tp.Name, 0, at, 0, at)
		f("fewer", tp.Name, 0, 0, 0, at)
		f("beyond the end", tp.Name, 0, 11, kerr.OffsetOutOfRange.Code, -1)
		f("an unknown partition", tp.Name, 7, 1, kerr.UnknownTopicOrPartition.Code, -1)
		f("an unknown topic", t.name("compat-missing"), 0, 1, kerr.UnknownTopicOrPartition.Code, -1)
		fv := t.Max(kmsg.Fetch, Newest)
		t.WantCode("fetch below", w.Fetch(tp, fv, FetchSpec{MaxBytes: 1 << 20, Offset: at - 1}, 0).ErrorCode, kerr.OffsetOutOfRange.Code)
		got := w.Fetch(tp, fv, FetchSpec{MaxBytes: 1 << 20, Offset: at}, 0)
		t.WantCode("fetch", got.ErrorCode, 0)
		if got.LogStartOffset != at || got.HighWatermark != 10 {
			t.Errorf("fetch: log start %d, high watermark %d, want %d and 10", got.LogStartOffset, got.HighWatermark, at)
		}
		if v == t.Max(kmsg.DeleteRecords, Newest) {
			f("all", tp.Name, 0, -1, 0, 10)
		}
	}
	starts, err := t.Admin().ListStartOffsets(t.ctx, tp.Name)
	t.Must(err, "list start offsets")
	if o, _ := starts.Lookup(tp.Name, 0); o.Offset != 10 {
		t.Errorf("the log starts at %d, want 10", o.Offset)
	}
	t.produceTo(tp, 0, "y")
	t.WantStored(tp, 0, 11)
}

// commitAs commits offset 1 in partition 0 of each topic, for a group without members.
func (t *T) commitAs(group string, topics ...string) {
	position := make(kadm.Offsets)
	for _, name := range topics {
		position.AddOffset(name, 0, 1, -1)
	}
	t.Coordinator(group)
	t.Must(t.Admin().CommitAllOffsets(t.ctx, group, position), "commit")
}

// joined adds a consumer to a group and waits until the group is stable.
func (t *T) joined(group, topic string) {
	t.Coordinator(group)
	cl := t.Client(kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit(), kgo.Balancers(kgo.RangeBalancer()))
	go cl.PollFetches(t.ctx)
	t.Until(group+" is stable", func() bool {
		d, err := t.Admin().DescribeGroups(t.ctx, group)
		return err == nil && d[group].State == "Stable"
	})
}

func listGroups(_ context.Context, t *T) {
	tp := t.Topic(1)
	empty, stable := t.Group(), t.Group()
	t.commitAs(empty, tp.Name)
	t.joined(stable, tp.Name)
	offered, _ := t.offers(kmsg.ListGroups)
	w := t.DialTo(t.Coordinator(stable))
	for v := offered.Min; v <= t.Max(kmsg.ListGroups, Newest); v++ {
		list := func(states, types []string) map[string]kmsg.ListGroupsResponseGroup {
			req := kmsg.NewPtrListGroupsRequest()
			req.StatesFilter, req.TypesFilter = states, types
			r := Ask[*kmsg.ListGroupsResponse](w, req, v)
			t.WantCode("list", r.ErrorCode, 0)
			out := make(map[string]kmsg.ListGroupsResponseGroup)
			for _, g := range r.Groups {
				if g.Group == empty || g.Group == stable {
					out[g.Group] = g
				}
			}
			return out
		}
		all := list(nil, nil)
		if len(all) != 2 || all[stable].ProtocolType != "consumer" {
			t.Errorf("v%d: %+v, want both groups", v, all)
		}
		if v >= 4 {
			if all[empty].GroupState != "Empty" || all[stable].GroupState != "Stable" {
				t.Errorf("v%d: %+v", v, all)
			}
			for state, want := range map[string]string{"Empty": empty, "Stable": stable, "stable": stable} {
				if got := list([]string{state}, nil); len(got) != 1 || got[want].Group != want {
					t.Errorf("v%d: in state %s are %+v", v, state, got)
				}
			}
			if got := list([]string{"Dead"}, nil); len(got) != 0 {
				t.Errorf("v%d: in state Dead are %+v", v, got)
			}
		}
		if v >= 5 {
			if all[empty].GroupType != "classic" || all[stable].GroupType != "classic" {
				t.Errorf("v%d: %+v", v, all)
			}
			if got := list(nil, []string{"Classic"}); len(got) != 2 {
				t.Errorf("v%d: of type classic are %+v", v, got)
			}
			if got := list(nil, []string{"consumer"}); len(got) != 0 {
				t.Errorf("v%d: of type consumer are %+v", v, got)
			}
		}
	}
}

func deleteGroups(_ context.Context, t *T) {
	tp := t.Topic(1)
	stable := t.Group()
	t.joined(stable, tp.Name)
	offered, _ := t.offers(kmsg.DeleteGroups)
	w := t.DialTo(t.Coordinator(stable))
	for v := offered.Min; v <= min(t.Max(kmsg.DeleteGroups, Newest), 2); v++ {
		empty, missing := t.Group(), t.Group()
		t.commitAs(empty, tp.Name)
		t.Coordinator(missing)
		del := func() string {
			req := kmsg.NewPtrDeleteGroupsRequest()
			req.Groups = []string{empty, stable, missing}
			var got []string
			for _, g := range Ask[*kmsg.DeleteGroupsResponse](w, req, v).Groups {
				got = append(got, fmt.Sprint(g.Group, " ", g.ErrorCode))
			}
			slices.Sort(got)
			return strings.Join(got, ", ")
		}
		line := func(codes ...int) string {
			want := []string{fmt.Sprint(empty, " ", codes[0]), stable + " 68", missing + " 69"}
			slices.Sort(want)
			return strings.Join(want, ", ")
		}
		if got, want := del(), line(0); got != want {
			t.Errorf("v%d: %s, want %s", v, got, want)
		}
		if got, want := del(), line(69); got != want {
			t.Errorf("v%d again: %s, want %s", v, got, want)
		}
		if c := w.committed(empty, tp, t.Max(kmsg.OffsetFetch, Newest)); c.groupCode != 0 || c.offset != -1 {
			t.Errorf("v%d: the deleted group's committed offset is %+v, want -1", v, c)
		}
	}
}

func deleteOffsets(_ context.Context, t *T) {
	tp, other := t.Topic(1), t.Topic(1)
	missing := t.name("compat-missing")
	del := func(group string) (int16, map[string]int16) {
		req := kmsg.NewPtrOffsetDeleteRequest()
		req.Group = group
		for _, name := range []string{tp.Name, other.Name, missing} {
			rt := kmsg.NewOffsetDeleteRequestTopic()
			rt.Topic = name
			rt.Partitions = []kmsg.OffsetDeleteRequestTopicPartition{{Partition: 0}}
			req.Topics = append(req.Topics, rt)
		}
		r := Ask[*kmsg.OffsetDeleteResponse](t.DialTo(t.Coordinator(group)), req, 0)
		codes := make(map[string]int16)
		for _, rt := range r.Topics {
			codes[rt.Topic] = rt.Partitions[0].ErrorCode
		}
		return r.ErrorCode, codes
	}
	simple := t.Group()
	t.commitAs(simple, tp.Name, other.Name)
	code, codes := del(simple)
	t.WantCode("of a group without members", code, 0)
	t.WantCode("a position", codes[tp.Name], 0)
	t.WantCode("another", codes[other.Name], 0)
	t.WantCode("in an unknown topic", codes[missing], kerr.UnknownTopicOrPartition.Code)
	code, _ = del(t.Group())
	t.WantCode("of an unknown group", code, kerr.GroupIDNotFound.Code)
	stable := t.Group()
	t.joined(stable, tp.Name)
	code, codes = del(stable)
	t.WantCode("of a consumer group", code, 0)
	t.WantCode("in a topic it subscribes to", codes[tp.Name], kerr.GroupSubscribedToTopic.Code)
	t.WantCode("in one that it does not", codes[other.Name], 0)
}
