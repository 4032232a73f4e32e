package kafkawire

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/access"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// offsetFetch handles OffsetFetch (9) v1–10. v8 adds multiple groups and v10 topic ids.
// With require_stable, a partition whose offset is pending in a transaction gets
// UNSTABLE_OFFSET_COMMIT.
//
// A partition without a committed offset gets offset -1 and no error, even if the group or
// topic is unknown. A failure must never look like that, or the client would apply
// auto.offset.reset. In a queue with named partitions, one that is newer than the group gets its log start.
//
// Unlike in Kafka, a repeated group gets INVALID_REQUEST, and a repeated partition is listed
// once. Otherwise a small request could cause a response of unlimited size.
func (c *conn) offsetFetch(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.OffsetFetchRequest)
	resp := req.ResponseKind().(*kmsg.OffsetFetchResponse)
	ctx, cancel := context.WithTimeoutCause(ctx, c.srv.cfg.ProduceTimeout, queentype.ErrTimedOut)
	defer cancel()
	ctx, done := c.untilHeartbeatDue(ctx, r)
	defer done()
	groups := req.Groups
	if req.Version < 8 {
		groups = []kmsg.OffsetFetchRequestGroup{upconvertOffsetFetch(req)}
	}
	seen := make(map[string]bool, len(groups))
	for _, g := range groups {
		rg := kmsg.NewOffsetFetchResponseGroup()
		rg.Group = g.Group
		if seen[g.Group] {
			rg.ErrorCode = errcode.InvalidRequest
		} else {
			c.fetchGroupOffsets(ctx, r, g, &rg)
		}
		seen[g.Group] = true
		resp.Groups = append(resp.Groups, rg)
	}
	if req.Version < 8 {
		downconvertOffsetFetch(resp, resp.Groups[0])
		resp.Groups = nil
	}
	return resp, nil
}

// upconvertOffsetFetch returns the single group of a pre-v8 request in the v8 form.
func upconvertOffsetFetch(req *kmsg.OffsetFetchRequest) kmsg.OffsetFetchRequestGroup {
	g := kmsg.NewOffsetFetchRequestGroup()
	g.Group = req.Group
	if req.Topics != nil {
		g.Topics = []kmsg.OffsetFetchRequestGroupTopic{}
	}
	for _, t := range req.Topics {
		gt := kmsg.NewOffsetFetchRequestGroupTopic()
		gt.Topic, gt.Partitions = t.Topic, t.Partitions
		g.Topics = append(g.Topics, gt)
	}
	return g
}

// downconvertOffsetFetch copies the result for one group into the pre-v8 fields of resp.
func downconvertOffsetFetch(resp *kmsg.OffsetFetchResponse, g kmsg.OffsetFetchResponseGroup) {
	resp.ErrorCode = g.ErrorCode
	for _, gt := range g.Topics {
		t := kmsg.NewOffsetFetchResponseTopic()
		t.Topic = gt.Topic
		for _, gp := range gt.Partitions {
			p := kmsg.NewOffsetFetchResponseTopicPartition()
			p.Partition, p.Offset, p.LeaderEpoch = gp.Partition, gp.Offset, gp.LeaderEpoch
			p.Metadata, p.ErrorCode = gp.Metadata, gp.ErrorCode
			t.Partitions = append(t.Partitions, p)
		}
		resp.Topics = append(resp.Topics, t)
	}
}

// fetchGroupOffsets fills in the result for one group.
func (c *conn) fetchGroupOffsets(ctx context.Context, r *request, g kmsg.OffsetFetchRequestGroup, rg *kmsg.OffsetFetchResponseGroup) {
	fence, code := c.checkCoordinatorAllowEmpty(r, access.Describe, g.Group)
	if code == errcode.CoordinatorNotAvailable || c.srv.inOutage(code, g.Group) {
		code = errcode.CoordinatorLoading // see offsetFetchCode
	}
	if code == errcode.None && r.version >= 9 {
		code = c.srv.groups.ValidateOffsetFetch(g.Group, fence, g.MemberID, g.MemberEpoch)
	}
	dropRepeatedPartitions(g.Topics)
	if code == errcode.None {
		code = offsetFetchCode(c.logUnexpected(r, c.subscribeGroup(ctx, r, g, fence)))
	}
	var cursors []queentype.Cursor
	if code == errcode.None && (g.Topics == nil || len(g.Topics) > 0) {
		fetch := c.srv.engine.FetchOffsets
		if r.body.(*kmsg.OffsetFetchRequest).RequireStable {
			fetch = c.srv.engine.FetchStableOffsets
		}
		var err error
		cursors, err = fetch(ctx, g.Group, offsetFetchRefs(r.version, g.Topics))
		if err == nil && g.Topics == nil {
			cursors, err = withoutUnlisted(ctx, c.srv, cursors, func(cursor *queentype.Cursor) string { return cursor.Partition.Queue.Name })
		}
		code = offsetFetchCode(c.logUnexpected(r, err))
	}
	// Most clients retry a transient error of the group, but give up if only a partition has one.
	for _, cursor := range cursors {
		if failed := offsetFetchCode(cursor.Err); isTransientFetchCode(failed) {
			code = failed
		}
	}
	rg.ErrorCode = code
	switch {
	case code != errcode.None && !c.repeatsGroupError(r.version, code):
	case g.Topics != nil:
		denied := c.deniedTopics(ctx, r, access.Describe, len(g.Topics), func(i int) queentype.QueueRef {
			return queueRef(g.Topics[i].Topic, g.Topics[i].TopicID)
		})
		c.addRequestedOffsets(r, g.Topics, denied, cursors, rg)
	case code == errcode.None:
		addAllOffsets(r, cursors, rg)
	}
}

func isTransientFetchCode(code int16) bool {
	return code == errcode.CoordinatorLoading || code == errcode.NotCoordinator
}

// librdkafkaOffsetFetchVersion is the first version above v1 that librdkafka sends.
const librdkafkaOffsetFetchVersion = 7

// repeatsGroupError reports whether each requested partition gets the group's error too. Kafka does that only in v1, which
// has no other place for it. But aiokafka reads only the partitions, and takes a missing one for "nothing committed".
//
// librdkafka reads the group's error. If its assignment has changed since the request, it also stops waiting for the offset of
// each listed partition, and never reads that partition. So a client that may be librdkafka gets no list.
func (c *conn) repeatsGroupError(version, code int16) bool {
	mayBeLibrdkafka := version >= librdkafkaOffsetFetchVersion && c.library() == unknownLibrary
	return version < 2 || isTransientFetchCode(code) && !mayBeLibrdkafka
}

// subscribeGroup records that a group reads the requested topics. A member of either protocol fetches its
// offsets before it reads, but may never commit. Monitoring tools send the same request, so a topic counts
// only if the members subscribe to it and the client may read it for the group.
func (c *conn) subscribeGroup(ctx context.Context, r *request, g kmsg.OffsetFetchRequestGroup, fence store.Fence) error {
	if len(g.Topics) == 0 {
		return nil
	}
	subscribed, _, _ := c.srv.groups.Subscriptions(g.Group, fence)
	if len(subscribed) == 0 || !r.checker.Allowed(access.Read, access.Group(g.Group)) {
		return nil
	}
	refs := make([]queentype.QueueRef, len(g.Topics))
	for i, t := range g.Topics {
		refs[i] = queueRef(t.Topic, t.TopicID)
	}
	found, err := c.srv.engine.Queues(ctx, refs)
	if err != nil {
		return err
	}
	var read []queentype.QueueRef
	for i := range found {
		if q := &found[i].Queue; found[i].Err == nil && subscribed[q.Name] && c.srv.cfg.lists(q) && r.checker.Allowed(access.Read, access.Topic(q.Name)) {
			read = append(read, queentype.QueueRef{TopicID: q.TopicID})
		}
	}
	return c.srv.engine.SubscribeKafkaGroup(ctx, g.Group, read)
}

func dropRepeatedPartitions(topics []kmsg.OffsetFetchRequestGroupTopic) {
	seen := map[queentype.PartitionRef]bool{}
	for i, t := range topics {
		topics[i].Partitions = slices.DeleteFunc(t.Partitions, func(number int32) bool {
			ref := partitionRef(t.Topic, t.TopicID, number)
			repeated := seen[ref]
			seen[ref] = true
			return repeated
		})
	}
}

// offsetFetchRefs lists the requested partitions that could exist. Nil means all partitions.
func offsetFetchRefs(version int16, topics []kmsg.OffsetFetchRequestGroupTopic) []queentype.PartitionRef {
	if topics == nil {
		return nil
	}
	refs := []queentype.PartitionRef{}
	for _, t := range topics {
		for _, p := range t.Partitions {
			if fetchable(version, t, p) {
				refs = append(refs, partitionRef(t.Topic, t.TopicID, p))
			}
		}
	}
	return refs
}

func fetchable(version int16, t kmsg.OffsetFetchRequestGroupTopic, partition int32) bool {
	return (version >= 10 || validTopicName(t.Topic)) && partition >= 0
}

// addRequestedOffsets adds every requested partition to rg. cursors is parallel to the
// result of offsetFetchRefs.
func (c *conn) addRequestedOffsets(r *request, topics []kmsg.OffsetFetchRequestGroupTopic, denied map[queentype.QueueRef]error, cursors []queentype.Cursor, rg *kmsg.OffsetFetchResponseGroup) {
	for _, t := range topics {
		rt := kmsg.NewOffsetFetchResponseGroupTopic()
		rt.Topic, rt.TopicID = t.Topic, t.TopicID
		for _, number := range t.Partitions {
			rp := noOffset(number)
			switch {
			case rg.ErrorCode != errcode.None:
				rp.ErrorCode = rg.ErrorCode
			case fetchable(r.version, t, number):
				setOffset(&rp, cursors[0], c.logUnexpected(r, cmp.Or(denied[queueRef(t.Topic, t.TopicID)], cursors[0].Err)))
				cursors = cursors[1:]
			}
			rt.Partitions = append(rt.Partitions, rp)
		}
		rg.Topics = append(rg.Topics, rt)
	}
}

// addAllOffsets adds all committed offsets to rg, grouped by topic.
func addAllOffsets(r *request, cursors []queentype.Cursor, rg *kmsg.OffsetFetchResponseGroup) {
	at := map[string]int{}
	for _, cursor := range cursors {
		name := cursor.Partition.Queue.Name
		if r.hides(name) {
			continue
		}
		i, ok := at[name]
		if !ok {
			i = len(rg.Topics)
			at[name] = i
			rt := kmsg.NewOffsetFetchResponseGroupTopic()
			rt.Topic, rt.TopicID = name, cursor.Partition.Queue.TopicID
			rg.Topics = append(rg.Topics, rt)
		}
		rp := noOffset(cursor.Partition.Number)
		setOffset(&rp, cursor, cursor.Err)
		rg.Topics[i].Partitions = append(rg.Topics[i].Partitions, rp)
	}
}

// noOffset returns the result for a partition without a committed offset.
func noOffset(number int32) kmsg.OffsetFetchResponseGroupTopicPartition {
	p := kmsg.NewOffsetFetchResponseGroupTopicPartition()
	p.Partition, p.Offset, p.LeaderEpoch, p.Metadata = number, -1, -1, new(string)
	return p
}

// setOffset fills in a committed offset or the error that prevented reading it.
func setOffset(p *kmsg.OffsetFetchResponseGroupTopicPartition, cursor queentype.Cursor, err error) {
	switch code := offsetFetchCode(err); {
	case code == errcode.UnknownTopicOrPartition: // an unknown partition has no offset
	case code != errcode.None:
		p.ErrorCode = code
	default: // the engine returns -1 if nothing is committed
		p.Offset, p.LeaderEpoch, p.Metadata = cursor.Offset, cursor.Epoch, &cursor.Metadata
	}
}

// offsetFetchCode maps an error for OffsetFetch, where aiokafka and some Java client versions retry only
// COORDINATOR_LOAD_IN_PROGRESS and NOT_COORDINATOR. librdkafka retries only the first. After any other error, it reads
// nothing until the next rebalance, and a stall causes none.
func offsetFetchCode(err error) int16 {
	if code := coordinatorCode(err); code != errcode.CoordinatorNotAvailable {
		return code
	}
	return errcode.CoordinatorLoading
}
