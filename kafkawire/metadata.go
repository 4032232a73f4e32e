package kafkawire

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/kafkawire/internal/placement"
	"queenmq/queen/access"
	"queenmq/queen/queentype"
)

// kafkaJSMetadataVersion is the only sign of KafkaJS, which does not send its name. For it, one broker leads all
// partitions. When KafkaJS retries a send, it skips each broker that has responded to a part of it. It would thus
// report success without sending the records whose partition has moved to such a broker.
const kafkaJSMetadataVersion = 6

// metadata handles Metadata (3) v0–13. All replicas are in sync; see placement.Replicas.
//
// A missing topic is created, and included in the response, if Config.AutoCreate and the
// request both allow it. Requests before v4 always do. A queue with an invalid topic name, more
// than Config.PartitionsMax partitions or gaps in their numbers is left out of the list of all
// topics. A request that names it gets an error instead of a partial list; see unusableCode.
func (c *conn) metadata(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.MetadataRequest)
	resp := req.ResponseKind().(*kmsg.MetadataResponse)
	cl := c.cluster()
	resp.ClusterID, resp.ControllerID = &cl.ID, placement.Controller(cl)
	for _, b := range placement.Brokers(cl) {
		rb := kmsg.NewMetadataResponseBroker()
		rb.NodeID, rb.Host, rb.Port = b.ID, b.Host, b.Port
		resp.Brokers = append(resp.Brokers, rb)
	}
	resp.AuthorizedOperations = r.operations(req.IncludeClusterAuthorizedOperations, clusterOperations, access.Cluster())
	leading := placement.Brokers(cl)
	if req.Version == kafkaJSMetadataVersion {
		leading = []queentype.Broker{{ID: resp.ControllerID}}
	}

	var found []queentype.QueueAnswer
	var err error
	if listsAll(req) {
		found, err = c.visibleTopics(ctx, r)
		if err != nil {
			// Close the connection. Most versions have no top-level error code, and an empty list
			// would tell regex consumers that their topics were deleted.
			return nil, fmt.Errorf("list topics: %w", err)
		}
	} else {
		create := c.srv.cfg.AutoCreate && (req.AllowAutoTopicCreation || req.Version < 4)
		req.Topics = distinctTopics(req.Topics)
		found = c.resolveTopics(ctx, r, req.Topics, create)
	}
	for i, f := range found {
		t := kmsg.NewMetadataResponseTopic()
		switch {
		case f.Err != nil:
			requested := req.Topics[i]
			t.ErrorCode, t.Topic, t.TopicID = metadataCode(f.Err), requested.Topic, requested.TopicID
			if requested.Topic == nil && req.Version < 12 {
				t.Topic = new(string) // not nullable before v12
			}
		case c.srv.cfg.unusable(&f.Queue) != "":
			t.ErrorCode, t.Topic, t.TopicID = c.unusableCode(req), &f.Queue.Name, f.Queue.TopicID
			c.srv.logUnusable(&f.Queue)
		default:
			t.Topic, t.TopicID, t.IsInternal = &f.Queue.Name, f.Queue.TopicID, queentype.IsInternalTopic(f.Queue.Name)
			t.Partitions = partitionMetadata(f.Queue, cl, leading)
		}
		t.AuthorizedOperations = r.operations(req.IncludeTopicAuthorizedOperations && t.ErrorCode != errcode.TopicAuth, topicOperations, access.Topic(text(t.Topic)))
		resp.Topics = append(resp.Topics, t)
	}
	return resp, nil
}

// unusableCode returns the error for a requested queue that Kafka clients cannot use. After
// INVALID_TOPIC_EXCEPTION, a librdkafka consumer never joins its group, and so reads none of its other topics.
// It does not allow auto-creation when it joins. Producers do, and keep that error, with which they fail at once.
func (c *conn) unusableCode(req *kmsg.MetadataRequest) int16 {
	if library := c.library(); req.AllowAutoTopicCreation || library == javaLibrary || library == otherLibrary {
		return errcode.InvalidTopic
	}
	return errcode.UnknownTopicOrPartition
}

// visibleTopics returns the topics that the client may describe.
func (c *conn) visibleTopics(ctx context.Context, r *request) ([]queentype.QueueAnswer, error) {
	all, err := c.srv.listTopics(ctx)
	return slices.DeleteFunc(all, func(a queentype.QueueAnswer) bool { return r.hides(a.Queue.Name) }), err
}

// listsAll reports whether a request is for all topics: a null list, or an empty one in
// v0.
func listsAll(req *kmsg.MetadataRequest) bool {
	return req.Topics == nil || req.Version == 0 && len(req.Topics) == 0
}

// distinctTopics removes duplicates from the topics of a request.
func distinctTopics(topics []kmsg.MetadataRequestTopic) []kmsg.MetadataRequestTopic {
	type topicKey struct {
		id   [16]byte
		name string
		null bool
	}
	seen := make(map[topicKey]bool, len(topics))
	return slices.DeleteFunc(topics, func(t kmsg.MetadataRequestTopic) bool {
		n := topicKey{t.TopicID, text(t.Topic), t.Topic == nil}
		if t.TopicID != uuid.Nil {
			n = topicKey{id: t.TopicID} // or each name beside one id would add all its partitions to the response
		}
		duplicate := seen[n]
		seen[n] = true
		return duplicate
	})
}

// partitionMetadata describes a queue's partitions, with leaders from some of the cluster's brokers.
func partitionMetadata(q queentype.Queue, cl queentype.Cluster, leading []queentype.Broker) []kmsg.MetadataResponseTopicPartition {
	leaders, replicas := placement.Leaders(q, leading), replicasOf(&q, placement.Brokers(cl))
	ps := make([]kmsg.MetadataResponseTopicPartition, len(leaders))
	for n := range ps {
		p := kmsg.NewMetadataResponseTopicPartition()
		p.Partition, p.Leader, p.LeaderEpoch = int32(n), leaders[n], cl.Epoch
		p.Replicas = replicas.Of(p.Leader)
		p.ISR, p.OfflineReplicas = p.Replicas, []int32{}
		ps[n] = p
	}
	return ps
}

// resolveTopics looks up the requested topics. With create, it creates missing ones.
// As in Kafka, the name beside an id is ignored. Java sends an empty one.
func (c *conn) resolveTopics(ctx context.Context, r *request, topics []kmsg.MetadataRequestTopic, create bool) []queentype.QueueAnswer {
	found := make([]queentype.QueueAnswer, len(topics))
	var refs []queentype.QueueRef
	var indexes []int
	for i, t := range topics {
		switch byID := uuid.UUID(t.TopicID) != uuid.Nil; {
		case byID && r.version < 12, !byID && t.Topic == nil:
			found[i].Err = fmt.Errorf("%w: a topic needs a name or, from Metadata v12, an id", queentype.ErrInvalidRequest)
		case byID:
			refs, indexes = append(refs, queentype.QueueRef{TopicID: t.TopicID}), append(indexes, i)
		case !validTopicName(*t.Topic):
			found[i].Err = queentype.ErrInvalidName
		default:
			found[i].Err = r.require(access.Describe, access.Topic(*t.Topic)) // whether or not it exists
			if found[i].Err == nil && *t.Topic == offsetsTopic {
				found[i].Err = c.logUnexpected(r, c.srv.findOrCreateOffsetsTopic(ctx))
			}
			if found[i].Err == nil {
				refs, indexes = append(refs, queentype.QueueRef{Name: *t.Topic}), append(indexes, i)
			}
		}
	}
	if len(refs) == 0 {
		return found
	}
	results, err := c.srv.engine.Queues(ctx, refs)
	for j, i := range indexes {
		if err != nil {
			found[i].Err = c.logUnexpected(r, err)
			continue
		}
		found[i] = results[j]
		switch {
		case create && refs[j].Name != "" && errors.Is(results[j].Err, queentype.ErrUnknownQueue):
			found[i].Err = r.requireCreate(refs[j].Name)
			if found[i].Err == nil {
				found[i].Queue, found[i].Err = c.srv.autoCreate(ctx, refs[j].Name)
			}
		case results[j].Err == nil && !validTopicName(results[j].Queue.Name): // by id
			found[i].Err = queentype.ErrUnknownQueueID
		case results[j].Err == nil && refs[j].Name == "":
			found[i].Err = r.require(access.Describe, access.Topic(results[j].Queue.Name))
		}
		_ = c.logUnexpected(r, found[i].Err)
	}
	return found
}

// metadataCode is codeOf with transient failures mapped to LEADER_NOT_AVAILABLE, which
// makes clients retry.
func metadataCode(err error) int16 {
	switch code := codeOf(err); code {
	case errcode.NotLeaderOrFollower, errcode.RequestTimedOut, errcode.KafkaStorage:
		return errcode.LeaderNotAvailable
	default:
		return code
	}
}
