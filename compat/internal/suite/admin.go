package suite

import (
	"context"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var adminCases = []Case{
	{"admin/create-describe-delete", createDescribeDelete},
	{"admin/create-refusals", createRefusals},
	{"admin/validate-only-makes-nothing", validateOnly},
	{"admin/defaults-for-minus-1", createDefaults},
	{"admin/delete-by-id-and-refusals", deleteRefusals},
	{"admin/recreated-topic-starts-anew", recreated},
	{"admin/metadata-null-is-all-empty-is-none", metadataAllNone},
	{"admin/describe-cluster", describeCluster},
	{"admin/named-twice-is-answered-once", namedTwice},
}

func createDescribeDelete(ctx context.Context, t *T) {
	offered, _ := t.offers(kmsg.CreateTopics)
	deletes, _ := t.offers(kmsg.DeleteTopics)
	for v := max(offered.Min, 2); v <= t.Max(kmsg.CreateTopics, Newest); v++ {
		name := t.name("compat")
		r := Ask[*kmsg.CreateTopicsResponse](t.Control(), CreateTopicsRequest(false, NewTopic(name, 3)), v)
		t.Cleanup(func() { t.DeleteTopic(name) })
		t.WantCode(fmt.Sprintf("create v%d", v), r.Topics[0].ErrorCode, 0)
		tp := t.Await(name, 3)
		if v >= 7 && r.Topics[0].TopicID != tp.ID {
			t.Errorf("create v%d: topic id %x, in Metadata %x", v, r.Topics[0].TopicID, tp.ID)
		}
		if v >= 5 && (r.Topics[0].NumPartitions != 3 || len(r.Topics[0].Configs) == 0) {
			t.Errorf("create v%d: %d partitions, %d configs", v, r.Topics[0].NumPartitions, len(r.Topics[0].Configs))
		}
		dv := min(v, t.Max(kmsg.DeleteTopics, Newest))
		dv = max(dv, deletes.Min)
		d := Ask[*kmsg.DeleteTopicsResponse](t.Control(), DeleteTopicsRequest(name), dv)
		t.WantCode(fmt.Sprintf("delete v%d", dv), d.Topics[0].ErrorCode, 0)
		t.gone(ctx, name)
	}
}

// Control connects to the broker that Metadata names as the controller.
func (t *T) Control() *Wire {
	md, err := t.Admin().BrokerMetadata(t.ctx)
	t.Must(err, "metadata")
	for _, b := range md.Brokers {
		if b.NodeID == md.Controller {
			return t.DialTo(fmt.Sprintf("%s:%d", b.Host, b.Port))
		}
	}
	t.Fatalf("controller %d is not among the brokers", md.Controller)
	return nil
}

// gone waits until a deleted topic is no longer listed.
func (t *T) gone(ctx context.Context, name string) {
	t.Until(name+" is gone", func() bool {
		names, err := t.Admin().ListTopics(ctx)
		return err == nil && !names.Has(name)
	})
}

func createRefusals(_ context.Context, t *T) {
	existing := t.Topic(1)
	v := t.Max(kmsg.CreateTopics, Newest)
	w := t.Control()
	change := func(f func(*kmsg.CreateTopicsRequestTopic)) kmsg.CreateTopicsRequestTopic {
		rt := NewTopic(t.name("compat-never"), 1)
		f(&rt)
		return rt
	}
	named := func(name string) kmsg.CreateTopicsRequestTopic { return NewTopic(name, 1) }
	bogus := kmsg.NewCreateTopicsRequestTopicConfig()
	bogus.Name, bogus.Value = "no.such.config", kmsg.StringPtr("1")
	badValue := kmsg.NewCreateTopicsRequestTopicConfig()
	badValue.Name, badValue.Value = "retention.ms", kmsg.StringPtr("soon")
	assign := kmsg.NewCreateTopicsRequestTopicReplicaAssignment()
	assign.Replicas = []int32{1}
	invalidTopic := kerr.InvalidTopicException.Code
	for _, c := range []struct {
		what  string
		topic kmsg.CreateTopicsRequestTopic
		want  int16
	}{
		{"a name that exists", named(existing.Name), kerr.TopicAlreadyExists.Code},
		{"an empty name", named(""), invalidTopic},
		{"one dot", named("."), invalidTopic},
		{"two dots", named(".."), invalidTopic},
		{"a slash", named("a/b"), invalidTopic},
		{"a space", named("a b"), invalidTopic},
		{"a non-ASCII letter", named("größe"), invalidTopic},
		{"a NUL", named("a\x00b"), invalidTopic},
		{"250 characters", named(strings.Repeat("x", 250)), invalidTopic},
		{"zero partitions", change(func(rt *kmsg.CreateTopicsRequestTopic) { rt.NumPartitions = 0 }), kerr.InvalidPartitions.Code},
		{"minus two partitions", change(func(rt *kmsg.CreateTopicsRequestTopic) { rt.NumPartitions = -2 }), kerr.InvalidPartitions.Code},
		{"replication factor 0", change(func(rt *kmsg.CreateTopicsRequestTopic) { rt.ReplicationFactor = 0 }), kerr.InvalidReplicationFactor.Code},
		{"an unknown config", change(func(rt *kmsg.CreateTopicsRequestTopic) {
			rt.Configs = append(rt.Configs, bogus)
		}), kerr.InvalidConfig.Code},
		{"a config of the wrong type", change(func(rt *kmsg.CreateTopicsRequestTopic) {
			rt.Configs = append(rt.Configs, badValue)
		}), kerr.InvalidConfig.Code},
		{"an assignment and a count", change(func(rt *kmsg.CreateTopicsRequestTopic) {
			rt.ReplicaAssignment = append(rt.ReplicaAssignment, assign)
		}), kerr.InvalidRequest.Code},
	} {
		r := Ask[*kmsg.CreateTopicsResponse](w, CreateTopicsRequest(false, c.topic), v)
		if len(r.Topics) != 1 {
			t.Fatalf("%s: %d answers", c.what, len(r.Topics))
		}
		t.WantCode(c.what, r.Topics[0].ErrorCode, c.want)
	}
	twice := named(t.name("compat-never"))
	good := named(t.name("compat"))
	t.Cleanup(func() { t.DeleteTopic(good.Topic) })
	r := Ask[*kmsg.CreateTopicsResponse](w, CreateTopicsRequest(false, twice, twice, good, named("a/b")), v)
	codes := make(map[string]int16)
	for _, rt := range r.Topics {
		codes[rt.Topic] = rt.ErrorCode
	}
	t.WantCode("one name twice in a request", codes[twice.Topic], kerr.InvalidRequest.Code)
	t.WantCode("a valid topic among invalid topics", codes[good.Topic], 0)
	t.WantCode("an invalid topic with a valid topic", codes["a/b"], invalidTopic)
	// Names that differ only in . and _ would collide in metrics.
	base := t.name("compat")
	dotted, underscored := strings.ReplaceAll(base, "-", "."), strings.ReplaceAll(base, "-", "_")
	t.createTopic(dotted, 1, nil)
	r = Ask[*kmsg.CreateTopicsResponse](w, CreateTopicsRequest(false, named(underscored)), v)
	t.WantCode("a name that differs only in . and _", r.Topics[0].ErrorCode, invalidTopic)
	long := t.name(strings.Repeat("x", 236))
	if len(long) != 249 {
		t.Fatalf("BUG: %d characters", len(long))
	}
	t.createTopic(long, 1, nil)
}

func validateOnly(ctx context.Context, t *T) {
	v := t.Max(kmsg.CreateTopics, Newest)
	name := t.name("compat-never")
	w := t.Control()
	for range 2 {
		r := Ask[*kmsg.CreateTopicsResponse](w, CreateTopicsRequest(true, NewTopic(name, 2)), v)
		t.WantCode("validate", r.Topics[0].ErrorCode, 0)
	}
	r := Ask[*kmsg.CreateTopicsResponse](w, CreateTopicsRequest(true, NewTopic("a/b", 2)), v)
	t.WantCode("validate a bad name", r.Topics[0].ErrorCode, kerr.InvalidTopicException.Code)
	names, err := t.Admin().ListTopics(ctx)
	t.Must(err, "list topics")
	if names.Has(name) {
		t.Errorf("a validate-only request created a topic")
	}
}

func createDefaults(_ context.Context, t *T) {
	v := t.Max(kmsg.CreateTopics, Newest)
	rt := NewTopic(t.name("compat"), -1)
	rt.ReplicationFactor = -1
	r := Ask[*kmsg.CreateTopicsResponse](t.Control(), CreateTopicsRequest(false, rt), v)
	t.Cleanup(func() { t.DeleteTopic(rt.Topic) })
	t.WantCode("create", r.Topics[0].ErrorCode, 0)
	if r.Topics[0].NumPartitions < 1 || r.Topics[0].ReplicationFactor < 1 {
		t.Errorf("defaults are %d partitions, replication factor %d", r.Topics[0].NumPartitions, r.Topics[0].ReplicationFactor)
	}
	t.Await(rt.Topic, int(r.Topics[0].NumPartitions))
}

func deleteRefusals(ctx context.Context, t *T) {
	v := t.Max(kmsg.DeleteTopics, Newest)
	w := t.Control()
	missing := t.name("compat-missing")
	d := Ask[*kmsg.DeleteTopicsResponse](w, DeleteTopicsRequest(missing), v)
	t.WantCode("delete an unknown name", d.Topics[0].ErrorCode, kerr.UnknownTopicOrPartition.Code)
	if v < 6 {
		return
	}
	byID := func(id [16]byte) int16 {
		req := kmsg.NewPtrDeleteTopicsRequest()
		req.TimeoutMillis = 15_000
		rt := kmsg.NewDeleteTopicsRequestTopic()
		rt.TopicID = id
		req.Topics = append(req.Topics, rt)
		r := Ask[*kmsg.DeleteTopicsResponse](w, req, v)
		return r.Topics[0].ErrorCode
	}
	tp := t.Topic(1)
	t.WantCode("delete by id", byID(tp.ID), 0)
	t.gone(ctx, tp.Name)
	t.WantCode("delete by id again", byID(tp.ID), kerr.UnknownTopicID.Code)
}

// recreated checks that a topic created under the name of a deleted topic inherits none of its
// records, producer state or committed offsets.
func recreated(ctx context.Context, t *T) {
	name := t.name("compat")
	old := t.createTopic(name, 1, nil)
	w := t.DialTo(t.leader(name, 0))
	id, epoch := t.NewProducer(w)
	v := t.Max(kmsg.Produce, Newest)
	for seq := int32(0); seq < 100; seq += 10 {
		b := Values(strings.Split(strings.Repeat("x ", 9)+"x", " ")...).From(id, epoch, seq)
		got := w.Produce(old, v, -1, Part{0, b.Encode()})
		t.WantCode("produce", got[0].ErrorCode, 0)
	}
	group := t.Group()
	t.Coordinator(group)
	position := make(kadm.Offsets)
	position.AddOffset(name, 0, 100, -1)
	t.Must(t.Admin().CommitAllOffsets(ctx, group, position), "commit")

	_, err := t.Admin().DeleteTopic(ctx, name)
	t.Must(err, "delete")
	t.gone(ctx, name)
	// Creation can fail until the broker has finished deleting the old topic.
	t.Until("the name is free again", func() bool {
		_, err := t.Admin().CreateTopic(ctx, 2, -1, nil, name)
		return err == nil
	})
	fresh := t.Await(name, 2)
	if fresh.ID == old.ID {
		t.Errorf("the new topic has the id of the old one")
	}
	for p := range int32(2) {
		t.WantStored(fresh, p, 0)
	}
	w = t.DialTo(t.leader(name, 0))
	f := w.Fetch(fresh, t.Max(kmsg.Fetch, Newest), FetchSpec{MaxBytes: 1 << 20}, 0)
	if f.ErrorCode != 0 || f.HighWatermark != 0 || len(f.RecordBatches) != 0 {
		t.Errorf("fetch of the new topic: code %d, high watermark %d, %d bytes", f.ErrorCode, f.HighWatermark, len(f.RecordBatches))
	}
	if fv := t.Max(kmsg.Fetch, Newest); fv >= 13 {
		f = w.Fetch(old, fv, FetchSpec{MaxBytes: 1 << 20}, 0)
		t.WantCode("fetch by the old id", f.ErrorCode, kerr.UnknownTopicID.Code, kerr.InconsistentTopicID.Code)
	}
	if v >= 13 {
		got := w.Produce(old, v, -1, Part{0, Values("x").Encode()})
		t.WantCode("produce by the old id", got[0].ErrorCode, kerr.UnknownTopicID.Code)
	}
	got := w.Produce(fresh, v, -1, Part{0, Values("y").From(id, epoch, 0).Encode()})
	t.WantCode("the same producer from sequence 0", got[0].ErrorCode, 0)
	if got[0].BaseOffset != 0 {
		t.Errorf("got offset %d: producer state survived the topic's deletion", got[0].BaseOffset)
	}
	t.WantStored(fresh, 0, 1)
	c := t.DialTo(t.Coordinator(group)).committed(group, fresh, t.Max(kmsg.OffsetFetch, Newest))
	if c.groupCode != 0 || c.code != 0 || c.offset != -1 {
		t.Errorf("the group's committed offset in the new topic: %+v, want -1", c)
	}
}

func metadataAllNone(_ context.Context, t *T) {
	tp := t.Topic(1)
	w := t.Dial()
	ask1 := func(version int16, topics []kmsg.MetadataRequestTopic) (n int, found bool) {
		req := kmsg.NewPtrMetadataRequest()
		req.Topics = topics
		r := Ask[*kmsg.MetadataResponse](w, req, version)
		for _, rt := range r.Topics {
			found = found || *rt.Topic == tp.Name
		}
		return len(r.Topics), found
	}
	offered, _ := t.offers(kmsg.Metadata)
	for v := offered.Min; v <= t.Max(kmsg.Metadata, Newest); v++ {
		none, all := []kmsg.MetadataRequestTopic{}, []kmsg.MetadataRequestTopic(nil)
		if v == 0 { // v0 has no null list, so an empty list means all topics
			if _, found := ask1(v, none); !found {
				t.Errorf("v0, empty list: %s is not among all topics", tp.Name)
			}
			continue
		}
		if n, _ := ask1(v, none); n != 0 {
			t.Errorf("v%d, empty list: %d topics", v, n)
		}
		if _, found := ask1(v, all); !found {
			t.Errorf("v%d, null list: %s is not among all topics", v, tp.Name)
		}
	}
}

func describeCluster(_ context.Context, t *T) {
	v := t.Max(kmsg.DescribeCluster, Newest)
	r := Ask[*kmsg.DescribeClusterResponse](t.Dial(), kmsg.NewPtrDescribeClusterRequest(), v)
	t.WantCode("describe", r.ErrorCode, 0)
	if r.ClusterID == "" || len(r.Brokers) == 0 {
		t.Fatalf("cluster %q with %d brokers", r.ClusterID, len(r.Brokers))
	}
	known := false
	for _, b := range r.Brokers {
		known = known || b.NodeID == r.ControllerID
		if b.Host == "" || b.Port <= 0 || b.NodeID < 0 {
			t.Errorf("broker %d at %s:%d", b.NodeID, b.Host, b.Port)
		}
	}
	if !known {
		t.Errorf("controller %d is not among the brokers", r.ControllerID)
	}
	md := Ask[*kmsg.MetadataResponse](t.Dial(), kmsg.NewPtrMetadataRequest(), t.Max(kmsg.Metadata, Newest))
	if md.ClusterID == nil || *md.ClusterID != r.ClusterID {
		t.Errorf("Metadata names another cluster")
	}
}

// namedTwice checks that a topic or partition listed twice in a request appears once in the
// response. DeleteTopics and ListOffsets reject such an entry with INVALID_REQUEST.
func namedTwice(_ context.Context, t *T) {
	tp := t.Topic(1)
	w := t.Dial()
	for _, limit := range []int16{4, Newest} {
		req := kmsg.NewPtrMetadataRequest()
		req.Topics = []kmsg.MetadataRequestTopic{{Topic: &tp.Name}, {Topic: &tp.Name}}
		if got := Ask[*kmsg.MetadataResponse](w, req, t.Max(kmsg.Metadata, limit)).Topics; len(got) != 1 || got[0].ErrorCode != 0 {
			t.Errorf("Metadata of one topic, named twice: %+v", got)
		}
		v := t.Max(kmsg.DeleteTopics, limit)
		if got := Ask[*kmsg.DeleteTopicsResponse](w, DeleteTopicsRequest(tp.Name, tp.Name), v).Topics; len(got) != 1 || got[0].ErrorCode != kerr.InvalidRequest.Code {
			t.Errorf("DeleteTopics of one topic, named twice: %+v", got)
		}
		got := Ask[*kmsg.ListOffsetsResponse](t.DialTo(t.leader(tp.Name, 0)), ListOffsetsRequest(tp.Name, -1, 0, 0), t.Max(kmsg.ListOffsets, limit)).Topics
		if len(got) != 1 || len(got[0].Partitions) != 1 || got[0].Partitions[0].ErrorCode != kerr.InvalidRequest.Code {
			t.Errorf("ListOffsets of one partition, named twice: %+v", got)
		}
	}
	if end := t.endOffset(tp.Name, 0); end != 0 {
		t.Errorf("the topic ends at %d", end)
	}
}
