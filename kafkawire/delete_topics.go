package kafkawire

import (
	"context"
	"fmt"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/queen/queentype"
)

// deleteTopics handles DeleteTopics (20) v0–6. Topics are identified by name or, from
// v6, by id. A name that is not a valid topic name is unknown, even if an HTTP queue has
// it.
func (c *conn) deleteTopics(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.DeleteTopicsRequest)
	resp := req.ResponseKind().(*kmsg.DeleteTopicsResponse)
	ctx, cancel := withRequestTimeout(ctx, req.TimeoutMillis)
	defer cancel()

	topics := req.Topics
	if req.Version < 6 {
		topics = nil
		for _, name := range req.TopicNames {
			t := kmsg.NewDeleteTopicsRequestTopic()
			t.Topic = &name
			topics = append(topics, t)
		}
	}
	// A topic listed more than once gets a single error and is not deleted.
	counts := make(map[queentype.QueueRef]int)
	refOf := func(t kmsg.DeleteTopicsRequestTopic) queentype.QueueRef {
		ref := queentype.QueueRef{TopicID: t.TopicID}
		if t.Topic != nil {
			ref.Name = *t.Topic
		}
		return ref
	}
	for _, t := range topics {
		counts[refOf(t)]++
	}
	var refs []queentype.QueueRef
	var indexes []int // the index of each ref in resp.Topics
	for _, t := range topics {
		ref := refOf(t)
		times := counts[ref]
		if times == 0 {
			continue
		}
		delete(counts, ref)
		rt := kmsg.NewDeleteTopicsResponseTopic()
		rt.Topic, rt.TopicID = t.Topic, t.TopicID
		if err := checkDeletion(ref, times); err != nil {
			rt.ErrorCode, rt.ErrorMessage = c.topicError(ctx, r, err)
		} else {
			refs, indexes = append(refs, ref), append(indexes, len(resp.Topics))
		}
		resp.Topics = append(resp.Topics, rt)
	}
	for i, a := range c.caller(ctx, r).DeleteQueues(ctx, refs) {
		rt := &resp.Topics[indexes[i]]
		if a.Err != nil {
			rt.ErrorCode, rt.ErrorMessage = c.topicError(ctx, r, a.Err)
		} else {
			rt.Topic, rt.TopicID = &a.Queue.Name, a.Queue.TopicID
		}
	}
	return resp, nil
}

// checkDeletion validates a topic that a DeleteTopics request names the given number of times.
func checkDeletion(ref queentype.QueueRef, times int) error {
	byID := ref.TopicID != uuid.Nil
	switch {
	case byID == (ref.Name != ""):
		return fmt.Errorf("%w: specify either the topic name or the topic id", queentype.ErrInvalidRequest)
	case times > 1:
		return fmt.Errorf("%w: the request lists the topic more than once", queentype.ErrInvalidRequest)
	case !byID && !validTopicName(ref.Name):
		return queentype.ErrUnknownQueue
	}
	return nil
}
