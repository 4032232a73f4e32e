//go:build clients

package diff

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/internal/suite"
)

// diffShareGroup returns a group on a new topic with one batch of six records.
func (s *side) diffShareGroup(name string) *suite.ShareGroup {
	g := s.ShareGroup(s.made(name, 1, nil))
	s.members[g.Name] = "the-group"
	g.Write(6)
	return g
}

// diffShareGroups covers the coordinator's requests.
func diffShareGroups(s *side) {
	g := s.diffShareGroup("share-groups")
	admin := func(label string, g *suite.ShareGroup) {
		s.last(label, &kmsg.ShareGroupDescribeRequest{GroupIDs: []string{g.Name}, IncludeAuthorizedOperations: true})
		s.last(label+"-all", g.OffsetsRequest())
		s.last(label, g.OffsetsRequest(0))
		s.last(label, g.DeleteOffsetsRequest())
		s.last(label, g.AlterRequest(0, 2))
	}
	heartbeat := func(label string, epoch int32, change func(*kmsg.ShareGroupHeartbeatRequest)) {
		req := g.Member().HeartbeatRequest(epoch)
		if change != nil {
			change(req)
		}
		s.last(label, req)
	}
	heartbeat("no-group", 0, func(r *kmsg.ShareGroupHeartbeatRequest) { r.GroupID = "" })
	heartbeat("no-member", 0, func(r *kmsg.ShareGroupHeartbeatRequest) { r.MemberID = "" })
	heartbeat("empty-rack", 0, func(r *kmsg.ShareGroupHeartbeatRequest) { r.RackID = new("") })
	heartbeat("no-topics", 0, func(r *kmsg.ShareGroupHeartbeatRequest) { r.SubscribedTopicNames = []string{} })
	heartbeat("epoch-minus-2", -2, nil)
	heartbeat("unknown-group", 1, nil)
	heartbeat("leave-unknown-group", -1, nil)
	admin("no-group", &suite.ShareGroup{Topic: g.Topic})
	admin("unknown-group", g)

	m := g.Join()
	heartbeat("unknown-member", 1, nil)
	heartbeat("leave-unknown-member", -1, nil)
	s.last("future-epoch", m.HeartbeatRequest(m.Epoch+1))
	s.last("full", m.HeartbeatRequest(m.Epoch))
	s.last("short", &kmsg.ShareGroupHeartbeatRequest{GroupID: g.Name, MemberID: m.ID, MemberEpoch: m.Epoch})
	admin("stable", g)
	s.last("share-group", &kmsg.DescribeGroupsRequest{Groups: []string{g.Name}})
	s.last("share-group", &kmsg.ConsumerGroupDescribeRequest{Groups: []string{g.Name}})
	s.last("leave", m.HeartbeatRequest(-1))
	admin("unknown-topic", &suite.ShareGroup{Name: g.Name, Topic: noTopic})
	s.last("unknown-partition", g.AlterRequest(7, 0))
	s.last("delete", g.DeleteOffsetsRequest())
	s.last("delete-again", g.DeleteOffsetsRequest())

	other := s.DefaultShareGroup(g.Topic)
	s.members[other.Name] = "the-group"
	s.Consumer(s.w, other.Name, g.Topic).Beat()
	admin("consumer-group", other)
}

// diffShareFetch covers share sessions and acknowledgements.
func diffShareFetch(s *side) {
	g := s.diffShareGroup("share-fetch")
	m := g.Join()
	m.Leader = s.w
	m.Expect("0x1")
	first := func(label string, change func(*kmsg.ShareFetchRequest)) {
		other := g.Member()
		req := other.FetchRequest(1)
		change(req)
		s.w = other.Leader
		s.last(label, req)
		s.w = m.Leader
	}
	s.ask("batch", 1, m.FetchRequest(5))
	s.last("idle", m.FetchRequest(1))
	first("first-idle", func(*kmsg.ShareFetchRequest) {})
	first("no-group", func(r *kmsg.ShareFetchRequest) { r.GroupID = nil })
	first("no-member", func(r *kmsg.ShareFetchRequest) { r.MemberID = new("") })
	first("no-session", func(r *kmsg.ShareFetchRequest) { r.ShareSessionEpoch = 1 })
	first("close-no-session", func(r *kmsg.ShareFetchRequest) { r.ShareSessionEpoch = -1 })
	first("unknown-topic", func(r *kmsg.ShareFetchRequest) { r.Topics[0].TopicID = noTopic.ID })
	first("unknown-partition", func(r *kmsg.ShareFetchRequest) { r.Topics[0].Partitions[0].Partition = 7 })
	first("renew-with-limits", func(r *kmsg.ShareFetchRequest) { r.IsRenewAck = true })
	first("first-with-acks", func(r *kmsg.ShareFetchRequest) {
		r.Topics[0].Partitions[0].AcknowledgementBatches = []suite.ShareAck{suite.AckRange(0, 0, suite.AckAccept)}
	})

	s.last("accept", m.FetchRequest(1, suite.AckRange(1, 1, suite.AckAccept)))
	s.last("accept-again", m.FetchRequest(1, suite.AckRange(1, 1, suite.AckAccept)))
	s.ask("accept", 1, m.AckRequest(suite.AckRange(0, 0, suite.AckAccept)))
	s.last("below-start", m.AckRequest(suite.AckRange(0, 0, suite.AckAccept)))
	s.last("beyond-end", m.AckRequest(suite.AckRange(50, 50, suite.AckAccept)))
	s.last("overlap", m.AckRequest(suite.AckRange(2, 4, suite.AckAccept), suite.AckRange(3, 5, suite.AckAccept)))
	s.last("no-batches", m.AckRequest())
	s.ask("renew", 1, m.AckRequest(suite.AckRange(2, 2, suite.AckRenew)))
	s.last("renew", m.AckRequest(suite.AckRange(2, 2, suite.AckRenew)))
	s.last("renew-without-flag", m.FetchRequest(1, suite.AckRange(2, 2, suite.AckRenew)))
	renew := m.FetchRequest(0, suite.AckRange(2, 2, suite.AckRenew))
	renew.IsRenewAck, renew.MaxWaitMillis, renew.MinBytes, renew.MaxBytes = true, 0, 0, 0
	s.last("renew", renew)
	unknown := m.AckRequest(suite.AckRange(0, 0, suite.AckAccept))
	unknown.Topics[0].TopicID = noTopic.ID
	s.last("unknown-topic", unknown)
	m.SessionEpoch += 5
	s.last("wrong-epoch", m.FetchRequest(1))
	m.SessionEpoch = -1
	s.last("close", m.FetchRequest(1, suite.AckRange(2, 2, suite.AckAccept)))
}
