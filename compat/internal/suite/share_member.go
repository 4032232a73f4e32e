package suite

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The acknowledgement types of share groups.
const (
	AckAccept int8 = iota + 1
	ackRelease
	ackReject
	AckRenew
)

// ShareGroup is a share group that reads one topic.
type ShareGroup struct {
	t           *T
	Name        string
	Topic       Topic
	coordinator *Wire
}

// ShareGroup returns a new group that starts at the earliest offset. Each config is NAME=VALUE.
func (t *T) ShareGroup(tp Topic, configs ...string) *ShareGroup {
	g := t.DefaultShareGroup(tp)
	g.configure(append(configs, "share.auto.offset.reset=earliest")...)
	return g
}

// DefaultShareGroup returns a new group without configs. It skips the case if the broker has
// no share groups.
func (t *T) DefaultShareGroup(tp Topic) *ShareGroup {
	if t.featureLevel("share.version") < 1 || t.Max(kmsg.ShareFetch, 2) < 2 {
		t.Skipf("share.version 1 with ShareFetch v2 is not advertised")
	}
	g := &ShareGroup{t: t, Name: t.Group(), Topic: tp}
	g.coordinator = t.DialTo(t.Coordinator(g.Name))
	t.retry(func() int16 { return g.describe().ErrorCode })
	return g
}

// configure sets group configs and waits until the partition leader shows them.
func (g *ShareGroup) configure(configs ...string) {
	alter := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: g.Name}
	for _, config := range configs {
		name, value, _ := strings.Cut(config, "=")
		alter.Configs = append(alter.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: &value})
	}
	w := g.t.DialTo(g.t.leader(g.Topic.Name, 0))
	defer w.Close()
	req := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{alter}}
	g.t.MustSucceed(fmt.Sprint("set ", configs), Ask[*kmsg.IncrementalAlterConfigsResponse](w, req, 1).Resources[0].ErrorCode)
	describe := &kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: alter.ResourceType, ResourceName: g.Name}}}
	g.t.Until("the group configs are set", func() bool {
		return slices.ContainsFunc(Ask[*kmsg.DescribeConfigsResponse](w, describe, 4).Resources[0].Configs, func(c kmsg.DescribeConfigsResponseResourceConfig) bool {
			return c.Name+"="+deref(c.Value) == configs[0]
		})
	})
}

// Write appends a batch of n records to partition 0.
func (g *ShareGroup) Write(n int) {
	w := g.t.DialTo(g.t.leader(g.Topic.Name, 0))
	defer w.Close()
	records := Values(slices.Repeat([]string{"job"}, n)...).Encode()
	g.t.MustSucceed("Produce", w.Produce(g.Topic, g.t.Max(kmsg.Produce, Newest), -1, Part{0, records})[0].ErrorCode)
}

func (g *ShareGroup) describe() kmsg.ShareGroupDescribeResponseGroup {
	return Ask[*kmsg.ShareGroupDescribeResponse](g.coordinator, &kmsg.ShareGroupDescribeRequest{GroupIDs: []string{g.Name}}, 1).Groups[0]
}

// OffsetsRequest asks for partitions of the group's topic, or for all topics if none is given.
func (g *ShareGroup) OffsetsRequest(partitions ...int32) *kmsg.DescribeShareGroupOffsetsRequest {
	rg := kmsg.DescribeShareGroupOffsetsRequestGroup{GroupID: g.Name}
	if len(partitions) > 0 {
		rg.Topics = []kmsg.DescribeShareGroupOffsetsRequestGroupTopic{{Topic: g.Topic.Name, Partitions: partitions}}
	}
	return &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{rg}}
}

func (g *ShareGroup) position() kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition {
	rg := Ask[*kmsg.DescribeShareGroupOffsetsResponse](g.coordinator, g.OffsetsRequest(0), 1).Groups[0]
	g.t.MustSucceed("DescribeShareGroupOffsets", rg.ErrorCode)
	return rg.Topics[0].Partitions[0]
}

func (g *ShareGroup) awaitLag(lag int64) {
	g.t.Until(fmt.Sprint("the lag is ", lag), func() bool { return g.position().Lag == lag })
}

func (g *ShareGroup) AlterRequest(partition int32, start int64) *kmsg.AlterShareGroupOffsetsRequest {
	return &kmsg.AlterShareGroupOffsetsRequest{GroupID: g.Name, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{
		{Topic: g.Topic.Name, Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{Partition: partition, StartOffset: start}}},
	}}
}

func (g *ShareGroup) DeleteOffsetsRequest() *kmsg.DeleteShareGroupOffsetsRequest {
	return &kmsg.DeleteShareGroupOffsetsRequest{GroupID: g.Name, Topics: []kmsg.DeleteShareGroupOffsetsRequestTopic{{Topic: g.Topic.Name}}}
}

// shareMember is a member of a share group on raw connections. It reads partition 0.
type shareMember struct {
	*ShareGroup
	ID           string
	Epoch        int32
	Leader       *Wire
	SessionEpoch int32 // of the next request
}

// Member returns a member that has not joined yet.
func (g *ShareGroup) Member() *shareMember {
	var id [16]byte
	_, _ = rand.Read(id[:]) // never fails
	return &shareMember{ShareGroup: g, ID: base64.RawURLEncoding.EncodeToString(id[:]), Leader: g.t.DialTo(g.t.leader(g.Topic.Name, 0))}
}

// Join adds a member and waits for its assignment.
func (g *ShareGroup) Join() *shareMember {
	m := g.Member()
	g.t.Until("the member has a partition", func() bool { return len(m.assignment()) > 0 })
	return m
}

func (m *shareMember) HeartbeatRequest(epoch int32) *kmsg.ShareGroupHeartbeatRequest {
	return &kmsg.ShareGroupHeartbeatRequest{GroupID: m.Name, MemberID: m.ID, MemberEpoch: epoch, SubscribedTopicNames: []string{m.Topic.Name}}
}

func (m *shareMember) heartbeat(epoch int32) *kmsg.ShareGroupHeartbeatResponse {
	return Ask[*kmsg.ShareGroupHeartbeatResponse](m.coordinator, m.HeartbeatRequest(epoch), 1)
}

// assignment sends a heartbeat and returns the assigned partitions.
func (m *shareMember) assignment() []int32 {
	r := m.heartbeat(m.Epoch)
	m.t.MustSucceed("ShareGroupHeartbeat", r.ErrorCode)
	m.Epoch = r.MemberEpoch
	if r.Assignment == nil || len(r.Assignment.TopicPartitions) == 0 {
		return nil
	}
	return r.Assignment.TopicPartitions[0].Partitions
}

// ShareAck acknowledges a range of offsets.
type ShareAck = kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch

func AckRange(first, last int64, types ...int8) ShareAck {
	return ShareAck{FirstOffset: first, LastOffset: last, AcknowledgeTypes: types}
}

// FetchRequest returns the session's next request, for at most n records.
func (m *shareMember) FetchRequest(n int32, acks ...ShareAck) *kmsg.ShareFetchRequest {
	m.SessionEpoch++
	return &kmsg.ShareFetchRequest{
		GroupID: &m.Name, MemberID: &m.ID, ShareSessionEpoch: m.SessionEpoch - 1,
		MaxWaitMillis: 50, MinBytes: 1, MaxBytes: 1 << 20, MaxRecords: n, BatchSize: n, ShareAcquireMode: 1,
		Topics: []kmsg.ShareFetchRequestTopic{{TopicID: m.Topic.ID, Partitions: []kmsg.ShareFetchRequestTopicPartition{{AcknowledgementBatches: acks}}}},
	}
}

// acquired lists the records of a response as OFFSETxDELIVERY_COUNT.
func (m *shareMember) acquired(r *kmsg.ShareFetchResponse) (records []string) {
	m.t.MustSucceed("ShareFetch", r.ErrorCode)
	for _, rt := range r.Topics {
		for _, rp := range rt.Partitions {
			m.t.WantCode("acknowledgements in ShareFetch", rp.AcknowledgeErrorCode, 0)
			for _, a := range rp.AcquiredRecords {
				for offset := a.FirstOffset; offset <= a.LastOffset; offset++ {
					records = append(records, fmt.Sprintf("%dx%d", offset, a.DeliveryCount))
				}
			}
		}
	}
	return records
}

// Expect acknowledges, then fetches as many records as want lists and compares them. If want
// is empty, it fetches once.
func (m *shareMember) Expect(want string, acks ...ShareAck) {
	var got []string
	n := len(strings.Fields(want))
	m.t.Until("the member has acquired "+want, func() bool {
		req := m.FetchRequest(int32(max(n-len(got), 1)), acks...)
		got, acks = append(got, m.acquired(Ask[*kmsg.ShareFetchResponse](m.Leader, req, 2))...), nil
		return len(got) >= n
	})
	if strings.Join(got, " ") != want {
		m.t.Fatalf("acquired %q, want %q", got, want)
	}
}

// AckRequest returns the session's next request.
func (m *shareMember) AckRequest(acks ...ShareAck) *kmsg.ShareAcknowledgeRequest {
	req := &kmsg.ShareAcknowledgeRequest{GroupID: &m.Name, MemberID: &m.ID, ShareSessionEpoch: m.SessionEpoch}
	m.SessionEpoch++
	var rp kmsg.ShareAcknowledgeRequestTopicPartition
	for _, a := range acks {
		rp.AcknowledgementBatches = append(rp.AcknowledgementBatches, kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch(a))
		req.IsRenewAck = req.IsRenewAck || slices.Contains(a.AcknowledgeTypes, AckRenew)
	}
	req.Topics = []kmsg.ShareAcknowledgeRequestTopic{{TopicID: m.Topic.ID, Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{rp}}}
	return req
}

// acknowledge returns the error code of the request or of the partition.
func (m *shareMember) acknowledge(acks ...ShareAck) int16 {
	r := Ask[*kmsg.ShareAcknowledgeResponse](m.Leader, m.AckRequest(acks...), 2)
	if r.ErrorCode != 0 {
		return r.ErrorCode
	}
	return r.Topics[0].Partitions[0].ErrorCode
}

// closeSession ends the share session with final acknowledgements.
func (m *shareMember) closeSession(acks ...ShareAck) {
	m.SessionEpoch = -1
	m.t.MustSucceed("closing the share session", m.acknowledge(acks...))
}
