package suite

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Part is the data for one partition in a Produce request.
type Part struct {
	Partition int32
	Records   []byte
}

// ProduceRequest sets both the topic name and the topic id. The version decides which is sent.
func ProduceRequest(tp Topic, acks int16, parts ...Part) *kmsg.ProduceRequest {
	req := kmsg.NewPtrProduceRequest()
	req.Acks = acks
	req.TimeoutMillis = 30_000
	rt := kmsg.NewProduceRequestTopic()
	rt.Topic, rt.TopicID = tp.Name, tp.ID
	for _, p := range parts {
		rp := kmsg.NewProduceRequestTopicPartition()
		rp.Partition, rp.Records = p.Partition, p.Records
		rt.Partitions = append(rt.Partitions, rp)
	}
	req.Topics = append(req.Topics, rt)
	return req
}

// Produce sends one Produce request and returns the response for each partition.
func (w *Wire) Produce(tp Topic, version, acks int16, parts ...Part) []kmsg.ProduceResponseTopicPartition {
	r := Ask[*kmsg.ProduceResponse](w, ProduceRequest(tp, acks, parts...), version)
	if len(r.Topics) != 1 || len(r.Topics[0].Partitions) != len(parts) {
		w.T.Fatalf("Produce v%d of %d partitions returned %+v", version, len(parts), r.Topics)
	}
	return r.Topics[0].Partitions
}

// FetchSpec holds the parameters of a Fetch request. The zero value does not wait for data.
type FetchSpec struct {
	MaxWait  time.Duration
	MinBytes int32
	MaxBytes int32 // limit for the whole response
	PartMax  int32 // limit per partition; 0 means MaxBytes
	Offset   int64 // fetch offset, the same for every partition
	Epoch    int32 // current leader epoch; 0 is sent as -1 (unknown)
	Session  int32
	Turn     int32 // session epoch
	Open     bool  // if session is 0: request a new session instead of a sessionless fetch
}

func FetchRequest(tp Topic, s FetchSpec, partitions ...int32) *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.MaxWaitMillis = int32(s.MaxWait.Milliseconds())
	req.MinBytes, req.MaxBytes = s.MinBytes, s.MaxBytes
	req.SessionID, req.SessionEpoch = s.Session, s.Turn
	if s.Session == 0 && !s.Open {
		req.SessionEpoch = -1
	}
	if len(partitions) == 0 {
		return req
	}
	rt := kmsg.NewFetchRequestTopic()
	rt.Topic, rt.TopicID = tp.Name, tp.ID
	for _, p := range partitions {
		rp := kmsg.NewFetchRequestTopicPartition()
		rp.Partition, rp.FetchOffset = p, s.Offset
		rp.PartitionMaxBytes = s.PartMax
		if s.PartMax == 0 {
			rp.PartitionMaxBytes = s.MaxBytes
		}
		if s.Epoch != 0 {
			rp.CurrentLeaderEpoch = s.Epoch
		}
		rt.Partitions = append(rt.Partitions, rp)
	}
	req.Topics = append(req.Topics, rt)
	return req
}

// Fetch fetches one partition and returns its part of the response.
func (w *Wire) Fetch(tp Topic, version int16, s FetchSpec, partition int32) kmsg.FetchResponseTopicPartition {
	r := Ask[*kmsg.FetchResponse](w, FetchRequest(tp, s, partition), version)
	w.T.WantCode("Fetch", r.ErrorCode, 0)
	if len(r.Topics) != 1 || len(r.Topics[0].Partitions) != 1 {
		w.T.Fatalf("Fetch v%d of one partition returned %+v", version, r.Topics)
	}
	return r.Topics[0].Partitions[0]
}

func ListOffsetsRequest(topic string, timestamp int64, partitions ...int32) *kmsg.ListOffsetsRequest {
	req := kmsg.NewPtrListOffsetsRequest()
	rt := kmsg.NewListOffsetsRequestTopic()
	rt.Topic = topic
	for _, p := range partitions {
		rp := kmsg.NewListOffsetsRequestTopicPartition()
		rp.Partition, rp.Timestamp = p, timestamp
		rt.Partitions = append(rt.Partitions, rp)
	}
	req.Topics = append(req.Topics, rt)
	return req
}

// OffsetAt sends ListOffsets for a timestamp in one partition.
func (w *Wire) OffsetAt(topic string, version int16, partition int32, timestamp int64) kmsg.ListOffsetsResponseTopicPartition {
	r := Ask[*kmsg.ListOffsetsResponse](w, ListOffsetsRequest(topic, timestamp, partition), version)
	if len(r.Topics) != 1 || len(r.Topics[0].Partitions) != 1 {
		w.T.Fatalf("ListOffsets v%d of one partition returned %+v", version, r.Topics)
	}
	return r.Topics[0].Partitions[0]
}

func DeleteRecordsRequest(topic string, partition int32, before int64) *kmsg.DeleteRecordsRequest {
	req := kmsg.NewPtrDeleteRecordsRequest()
	req.TimeoutMillis = 15_000
	rt := kmsg.NewDeleteRecordsRequestTopic()
	rt.Topic = topic
	rt.Partitions = []kmsg.DeleteRecordsRequestTopicPartition{{Partition: partition, Offset: before}}
	req.Topics = append(req.Topics, rt)
	return req
}

// DeleteRecords deletes the records of one partition below an offset.
func (w *Wire) DeleteRecords(topic string, version int16, partition int32, before int64) kmsg.DeleteRecordsResponseTopicPartition {
	r := Ask[*kmsg.DeleteRecordsResponse](w, DeleteRecordsRequest(topic, partition, before), version)
	if len(r.Topics) != 1 || len(r.Topics[0].Partitions) != 1 {
		w.T.Fatalf("DeleteRecords v%d of one partition returned %+v", version, r.Topics)
	}
	return r.Topics[0].Partitions[0]
}

func LeaderEpochRequest(topic string, epoch int32, partitions ...int32) *kmsg.OffsetForLeaderEpochRequest {
	req := kmsg.NewPtrOffsetForLeaderEpochRequest()
	req.ReplicaID = -1
	rt := kmsg.NewOffsetForLeaderEpochRequestTopic()
	rt.Topic = topic
	for _, p := range partitions {
		rp := kmsg.NewOffsetForLeaderEpochRequestTopicPartition()
		rp.Partition, rp.LeaderEpoch = p, epoch
		rt.Partitions = append(rt.Partitions, rp)
	}
	req.Topics = append(req.Topics, rt)
	return req
}

// Commit is a group's committed offset in one partition.
type Commit struct {
	Partition   int32
	Offset      int64
	LeaderEpoch int32
	Metadata    *string
	Generation  int32 // ignored if member is empty, which commits from outside the group
	Member      string
}

func OffsetCommitRequest(group string, tp Topic, c Commit) *kmsg.OffsetCommitRequest {
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group, req.Generation, req.MemberID = group, -1, c.Member
	if c.Member != "" {
		req.Generation = c.Generation
	}
	rt := kmsg.NewOffsetCommitRequestTopic()
	rt.Topic, rt.TopicID = tp.Name, tp.ID
	rp := kmsg.NewOffsetCommitRequestTopicPartition()
	rp.Partition, rp.Offset, rp.LeaderEpoch, rp.Metadata = c.Partition, c.Offset, c.LeaderEpoch, c.Metadata
	rt.Partitions = append(rt.Partitions, rp)
	req.Topics = append(req.Topics, rt)
	return req
}

// Commit commits one offset and returns the partition's error code.
func (w *Wire) Commit(group string, tp Topic, version int16, c Commit) int16 {
	r := Ask[*kmsg.OffsetCommitResponse](w, OffsetCommitRequest(group, tp, c), version)
	if len(r.Topics) != 1 || len(r.Topics[0].Partitions) != 1 {
		w.T.Fatalf("OffsetCommit v%d of one partition returned %+v", version, r.Topics)
	}
	return r.Topics[0].Partitions[0].ErrorCode
}

// OffsetFetchRequest requests the committed offset of partition 0. The request names a single group
// up to version 7, a list of groups from version 8, and topics by id from version 10.
func OffsetFetchRequest(group string, version int16, tp Topic) *kmsg.OffsetFetchRequest {
	req := kmsg.NewPtrOffsetFetchRequest()
	if version < 8 {
		req.Group = group
		rt := kmsg.NewOffsetFetchRequestTopic()
		rt.Topic, rt.Partitions = tp.Name, []int32{0}
		req.Topics = append(req.Topics, rt)
		return req
	}
	rg := kmsg.NewOffsetFetchRequestGroup()
	rg.Group = group
	rt := kmsg.NewOffsetFetchRequestGroupTopic()
	rt.Topic, rt.TopicID, rt.Partitions = tp.Name, tp.ID, []int32{0}
	rg.Topics = append(rg.Topics, rt)
	req.Groups = append(req.Groups, rg)
	return req
}

// committed is a committed offset as OffsetFetch returns it.
type committed struct {
	groupCode, code int16
	offset          int64
	leaderEpoch     int32
	metadata        *string
}

// committed returns a group's committed offset in partition 0, for any OffsetFetch version.
func (w *Wire) committed(group string, tp Topic, version int16) committed {
	r := Ask[*kmsg.OffsetFetchResponse](w, OffsetFetchRequest(group, version, tp), version)
	if version < 8 {
		if len(r.Topics) != 1 || len(r.Topics[0].Partitions) != 1 {
			w.T.Fatalf("OffsetFetch v%d of one partition returned %+v", version, r)
		}
		p := r.Topics[0].Partitions[0]
		return committed{r.ErrorCode, p.ErrorCode, p.Offset, p.LeaderEpoch, p.Metadata}
	}
	if len(r.Groups) != 1 {
		w.T.Fatalf("OffsetFetch v%d of one group returned %+v", version, r)
	}
	g := r.Groups[0]
	if g.ErrorCode != 0 {
		return committed{groupCode: g.ErrorCode}
	}
	if len(g.Topics) != 1 || len(g.Topics[0].Partitions) != 1 {
		w.T.Fatalf("OffsetFetch v%d of one partition returned %+v", version, r)
	}
	p := g.Topics[0].Partitions[0]
	return committed{0, p.ErrorCode, p.Offset, p.LeaderEpoch, p.Metadata}
}

// JoinRequest returns a JoinGroup request with the protocol "range" and an empty subscription.
func JoinRequest(group, member string, session time.Duration) *kmsg.JoinGroupRequest {
	req := kmsg.NewPtrJoinGroupRequest()
	req.Group, req.MemberID = group, member
	req.SessionTimeoutMillis = int32(session.Milliseconds())
	req.RebalanceTimeoutMillis = 10_000
	req.ProtocolType = "consumer"
	p := kmsg.NewJoinGroupRequestProtocol()
	p.Name, p.Metadata = "range", []byte{0, 0, 0, 0, 0, 0, 0, 0, 0, 0}
	req.Protocols = append(req.Protocols, p)
	return req
}

func NewTopic(name string, partitions int32) kmsg.CreateTopicsRequestTopic {
	rt := kmsg.NewCreateTopicsRequestTopic()
	rt.Topic, rt.NumPartitions, rt.ReplicationFactor = name, partitions, 1
	return rt
}

func CreateTopicsRequest(validateOnly bool, topics ...kmsg.CreateTopicsRequestTopic) *kmsg.CreateTopicsRequest {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.ValidateOnly, req.Topics, req.TimeoutMillis = validateOnly, topics, 15_000
	return req
}

func DeleteTopicsRequest(names ...string) *kmsg.DeleteTopicsRequest {
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.TopicNames, req.TimeoutMillis = names, 15_000
	for _, n := range names {
		rt := kmsg.NewDeleteTopicsRequestTopic()
		rt.Topic = kmsg.StringPtr(n)
		req.Topics = append(req.Topics, rt)
	}
	return req
}
