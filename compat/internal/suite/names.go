package suite

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var nameCases = []Case{
	{"names/payloads-hold-any-bytes", anyBytes},
	{"names/header-keys-hold-any-text", headerKeys},
	{"names/odd-group-ids-and-metadata", oddGroups},
	{"names/empty-and-long-group-ids-commit", unusualGroupIDsCommit},
	{"names/odd-client-ids", oddClientIDs},
	{"names/odd-topic-names-are-17", oddTopics},
	{"names/metadata-prefers-the-topic-id", metadataByID},
	{"names/empty-transactional-id-in-produce-is-none", emptyTransactionalID},
}

func anyBytes(ctx context.Context, t *T) {
	tp := t.Topic(1)
	every := make([]byte, 256)
	for i := range every {
		every[i] = byte(i)
	}
	payloads := [][]byte{
		every, {0}, {0, 0, 0}, {0xff, 0xfe}, []byte("\xc3\x28"), []byte("\xed\xa0\x80"), // not UTF-8
		[]byte("null"), []byte("\\u0000"), []byte("'; DROP TABLE segments; --"), []byte("😀é"), bytes.Repeat([]byte{0}, 100_000),
	}
	cl := t.Client(kgo.DefaultProduceTopic(tp.Name))
	for _, p := range payloads {
		r := &kgo.Record{Key: p, Value: p, Headers: []kgo.RecordHeader{{Key: "h", Value: p}}}
		t.Must(cl.ProduceSync(ctx, r).FirstErr(), "produce")
	}
	reader := t.Client(kgo.ConsumeTopics(tp.Name), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	for i, r := range t.collect(ctx, reader, len(payloads))[0] {
		if p := payloads[i]; !bytes.Equal(r.Key, p) || !bytes.Equal(r.Value, p) || !bytes.Equal(r.Headers[0].Value, p) {
			t.Errorf("payload %d came back changed", i)
		}
	}
}

func headerKeys(ctx context.Context, t *T) {
	tp := t.Topic(1)
	keys := []string{"a\x00b", "\x00", "😀", strings.Repeat("k", 10_000), " ", "queen-transaction-id", "transactionId"}
	r := &kgo.Record{Value: []byte("v")}
	for _, k := range keys {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: k, Value: []byte(k)})
	}
	cl := t.Client(kgo.DefaultProduceTopic(tp.Name))
	t.Must(cl.ProduceSync(ctx, r).FirstErr(), "produce")
	reader := t.Client(kgo.ConsumeTopics(tp.Name), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	got := t.collect(ctx, reader, 1)[0][0].Headers
	if len(got) != len(keys) {
		t.Fatalf("%d headers came back for %d", len(got), len(keys))
	}
	for i, k := range keys {
		if got[i].Key != k || string(got[i].Value) != k {
			t.Errorf("header %.20q came back as %.20q=%.20q", k, got[i].Key, got[i].Value)
		}
	}
}

// oddGroups checks that an unusual group id either works fully or is rejected with a fitting error
// code.
func oddGroups(_ context.Context, t *T) {
	tp := t.Topic(1)
	v := t.Max(kmsg.OffsetCommit, 9)
	t.Coordinator(t.Group()) // makes Kafka create the offsets topic
	w := t.Dial()
	clear := []int16{0, kerr.InvalidRequest.Code, kerr.InvalidGroupID.Code, kerr.InvalidTopicException.Code, kerr.OffsetMetadataTooLarge.Code}
	odd := []string{"nul\x00" + t.Group(), "😀" + t.Group(), "a b/c;'\"" + t.Group(), strings.Repeat("g", 30_000) + t.Group()}
	for i, id := range odd {
		note := fmt.Sprintf("nul \x00 😀 %d", i)
		code := w.Commit(id, tp, v, Commit{Offset: int64(i), Metadata: &note})
		t.WantCode(fmt.Sprintf("commit by group %.20q", id), code, clear...)
		if code != 0 {
			continue
		}
		got := w.committed(id, tp, t.Max(kmsg.OffsetFetch, Newest))
		if got.groupCode != 0 || got.code != 0 || got.offset != int64(i) || got.metadata == nil || *got.metadata != note {
			t.Errorf("committed offset of group %.20q: %+v, want %d %q", id, got, i, note)
		}
	}
	for _, id := range odd {
		j := t.join(w, id, "", t.Max(kmsg.JoinGroup, Newest))
		t.WantCode(fmt.Sprintf("join of group %.20q", id), j.ErrorCode, clear...)
	}
	t.WantCode("heartbeat of an odd member", t.Heartbeat(w, odd[0], "m\x00😀", 1), kerr.UnknownMemberID.Code, kerr.InvalidGroupID.Code)
}

func unusualGroupIDsCommit(_ context.Context, t *T) {
	tp := t.Topic(1)
	for i, id := range []string{"", "tab\tnul\x00" + t.Group(), strings.Repeat("g", 900) + t.Group()} {
		w := t.DialTo(t.Coordinator(id))
		t.WantCode(fmt.Sprintf("commit by group %.20q", id), w.Commit(id, tp, t.Max(kmsg.OffsetCommit, 9), Commit{Offset: int64(i)}), 0)
		if got := w.committed(id, tp, t.Max(kmsg.OffsetFetch, Newest)); got.groupCode != 0 || got.code != 0 || got.offset != int64(i) {
			t.Errorf("offset of group %.20q: %+v, want %d", id, got, i)
		}
		// Cases run in parallel, so only this one may change the group with the empty id.
		for _, want := range []int16{0, kerr.GroupIDNotFound.Code} {
			req := kmsg.NewPtrDeleteGroupsRequest()
			req.Groups = []string{id}
			groups := Ask[*kmsg.DeleteGroupsResponse](w, req, t.Max(kmsg.DeleteGroups, 2)).Groups
			if len(groups) != 1 || groups[0].ErrorCode != want {
				t.Errorf("delete group %.20q: %+v, want error %d", id, groups, want)
			}
		}
	}
}

func oddClientIDs(_ context.Context, t *T) {
	for _, id := range []string{"", "nul\x00", "😀", strings.Repeat("c", 30_000), "a=b,c=d"} {
		w := t.Dial()
		w.form = kmsg.NewRequestFormatter(kmsg.FormatterClientID(id))
		Ask[*kmsg.MetadataResponse](w, kmsg.NewPtrMetadataRequest(), t.Max(kmsg.Metadata, Newest))
		group := t.Group()
		w = t.DialTo(t.Coordinator(group))
		w.form = kmsg.NewRequestFormatter(kmsg.FormatterClientID(id))
		join, version := JoinRequest(group, "", 6*time.Second), t.Max(kmsg.JoinGroup, Newest)
		r := Ask[*kmsg.JoinGroupResponse](w, join, version)
		for kerr.IsRetriable(kerr.ErrorForCode(r.ErrorCode)) && t.Pause(100*time.Millisecond) { // the coordinator is loading
			r = Ask[*kmsg.JoinGroupResponse](w, join, version)
		}
		// The member id contains the client id, and must still fit in its field.
		t.WantCode(fmt.Sprintf("join by client %.20q", id), r.ErrorCode, kerr.MemberIDRequired.Code, kerr.InvalidRequest.Code)
	}
	w := t.Dial()
	w.form = kmsg.NewRequestFormatter() // a null client id
	Ask[*kmsg.MetadataResponse](w, kmsg.NewPtrMetadataRequest(), t.Max(kmsg.Metadata, Newest))
}

func oddTopics(_ context.Context, t *T) {
	w := t.Dial()
	v := t.Max(kmsg.Metadata, Newest)
	for _, name := range []string{"", ".", "..", "a/b", "nul\x00", "größe", "😀", strings.Repeat("t", 250), "../../etc"} {
		md := MetadataOf(w, v, name, true)
		t.WantCode(fmt.Sprintf("Metadata of %.20q", name), md.ErrorCode, kerr.InvalidTopicException.Code)
	}
}

// metadataByID checks that the name beside a topic id is ignored. librdkafka sends a null name,
// and Java an empty one.
func metadataByID(_ context.Context, t *T) {
	tp, other := t.Topic(2), t.Topic(1)
	w := t.Dial()
	for v := int16(12); v <= t.Max(kmsg.Metadata, Newest); v++ {
		for kind, name := range map[string]*string{"a null": nil, "an empty": new(""), "another topic's": &other.Name} {
			what := fmt.Sprintf("v%d with %s name", v, kind)
			lookup := func(id [16]byte) kmsg.MetadataResponseTopic {
				req := kmsg.NewPtrMetadataRequest()
				req.Topics, req.AllowAutoTopicCreation = []kmsg.MetadataRequestTopic{{TopicID: id, Topic: name}, {TopicID: id, Topic: new("again")}}, true
				topics := Ask[*kmsg.MetadataResponse](w, req, v).Topics
				if len(topics) != 1 || topics[0].TopicID != id {
					t.Fatalf("%s: %+v, want only the topic with id %x", what, topics, id)
				}
				return topics[0]
			}
			if got := lookup(tp.ID); got.ErrorCode != 0 || got.Topic == nil || *got.Topic != tp.Name || len(got.Partitions) != 2 {
				t.Errorf("%s: %+v, want %s with 2 partitions", what, got, tp.Name)
			}
			t.WantCode(what+" and an unknown id", lookup([16]byte{1, 2, 3}).ErrorCode, kerr.UnknownTopicID.Code)
		}
	}
}

func emptyTransactionalID(_ context.Context, t *T) {
	tp := t.Topic(1)
	req := ProduceRequest(tp, -1, Part{0, Values("v").Encode()})
	req.TransactionID = new("")
	resp := Ask[*kmsg.ProduceResponse](t.DialTo(t.leader(tp.Name, 0)), req, t.Max(kmsg.Produce, Newest))
	t.WantCode("produce", resp.Topics[0].Partitions[0].ErrorCode, 0)
}
