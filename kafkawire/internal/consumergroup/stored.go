package consumergroup

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/google/uuid"

	"queenmq/kafkawire/internal/grouprecord"
)

// fields is the stored layout of a group, without its members and topics.
func (g *Group) fields(c *grouprecord.Codec) {
	grouprecord.Int(c, &g.epoch)
	grouprecord.Int(c, &g.assignmentEpoch)
}

// storedMember is a member with its partitions in their stored form.
type storedMember struct {
	*Member
	targetTopics, assignedTopics, revokingTopics []storedPartitions
	since                                        []int32 // owner.since of each assigned or revoking partition
}

// fields is the stored layout of a member.
func (m *storedMember) fields(c *grouprecord.Codec) {
	grouprecord.Text(c, &m.ID)
	grouprecord.Text(c, &m.InstanceID)
	grouprecord.Optional(c, &m.Rack, grouprecord.Text)
	grouprecord.Text(c, &m.ClientID)
	grouprecord.Text(c, &m.ClientHost)
	grouprecord.Int(c, &m.rebalanceTimeout)
	grouprecord.Text(c, &m.assignor)
	grouprecord.List(c, &m.TopicNames, grouprecord.Text)
	grouprecord.Text(c, &m.Regex)
	grouprecord.List(c, &m.hidden, func(c *grouprecord.Codec, id *uuid.UUID) { grouprecord.Fixed(c, id[:]) })
	grouprecord.Int(c, &m.state)
	grouprecord.Int(c, &m.Epoch)
	grouprecord.Int(c, &m.previousEpoch)
	grouprecord.List(c, &m.targetTopics, partitionsFields)
	grouprecord.List(c, &m.assignedTopics, partitionsFields)
	grouprecord.List(c, &m.revokingTopics, partitionsFields)
	grouprecord.List(c, &m.since, grouprecord.Int)
	grouprecord.Int(c, &m.sessionTimeout)
	grouprecord.List(c, &m.ClassicProtocols, func(c *grouprecord.Codec, p *ClassicProtocol) {
		grouprecord.Text(c, &p.Name)
		grouprecord.Text(c, &p.Metadata)
	})
}

// storedPartitions holds partitions of one topic.
type storedPartitions struct {
	topic   uuid.UUID
	numbers []int32
}

func partitionsFields(c *grouprecord.Codec, p *storedPartitions) {
	grouprecord.Fixed(c, p.topic[:])
	grouprecord.List(c, &p.numbers, grouprecord.Int)
}

func toStored(s PartitionSet) (stored []storedPartitions) {
	for _, run := range ByTopic(s) {
		stored = append(stored, storedPartitions{run[0].Topic, Numbers(run)})
	}
	return stored
}

func fromStored(stored []storedPartitions) PartitionSet {
	var all []TopicPartition
	for _, p := range stored {
		for _, n := range p.numbers {
			all = append(all, TopicPartition{p.topic, n})
		}
	}
	return NewPartitionSet(all)
}

// storedTopics lists the subscribed topics. With them, the next coordinator can tell whether
// a topic has changed, and can describe the group before its first heartbeat.
type storedTopics []namedTopic

type namedTopic struct {
	name string
	Topic
}

func (s *storedTopics) fields(c *grouprecord.Codec) {
	grouprecord.List(c, s, func(c *grouprecord.Codec, t *namedTopic) {
		grouprecord.Text(c, &t.name)
		grouprecord.Fixed(c, t.ID[:])
		grouprecord.Int(c, &t.Partitions)
	})
}

// Records returns the state that another coordinator needs. It omits deadlines.
func (g *Group) Records() grouprecord.Set {
	var topics storedTopics
	for _, id := range slices.SortedFunc(maps.Keys(g.topics), compareIDs) {
		topics = append(topics, namedTopic{g.image.Names[id], Topic{id, g.topics[id]}})
	}
	records := grouprecord.Set{
		grouprecord.GroupKey:  grouprecord.Encode(grouprecord.ConsumerGroup, g.fields),
		grouprecord.TopicsKey: grouprecord.Encode(grouprecord.ConsumerTopics, topics.fields),
	}
	for _, m := range g.members {
		records[int64(m.arrival)] = g.memberRecord(m)
	}
	return records
}

func (g *Group) memberRecord(m *Member) []byte {
	stored := storedMember{Member: m, targetTopics: toStored(m.Target), assignedTopics: toStored(m.Assigned), revokingTopics: toStored(m.revoking)}
	for _, p := range m.Assigned.union(m.revoking) {
		stored.since = append(stored.since, g.owners[p].since)
	}
	return grouprecord.Encode(grouprecord.ConsumerMember, stored.fields)
}

// Fingerprint returns a value that a member's heartbeat changes whenever it changes Records.
// It need not read the other members or the topics, which change only with an epoch.
func (g *Group) Fingerprint(memberID string) []byte {
	b := grouprecord.Encode(grouprecord.ConsumerGroup, g.fields)
	if m := g.members[memberID]; m != nil {
		b = append(b, g.memberRecord(m)...)
	}
	return b
}

// Restore is the inverse of Records. All timeouts start at now.
func Restore(l Limits, now time.Time, records grouprecord.Set) (*Group, error) {
	g := New(l)
	if err := grouprecord.Decode(records[grouprecord.GroupKey], grouprecord.ConsumerGroup, g.fields); err != nil {
		return nil, err
	}
	var topics storedTopics
	if err := grouprecord.Decode(records[grouprecord.TopicsKey], grouprecord.ConsumerTopics, topics.fields); err != nil {
		return nil, err
	}
	byName := make(map[string]Topic, len(topics))
	for _, t := range topics {
		byName[t.name] = t.Topic
	}
	g.image = NewTopicImage(byName)
	g.image.restored = true
	for key, record := range records {
		if key <= grouprecord.GroupKey {
			continue
		}
		if err := g.restoreMember(now, uint64(key), record); err != nil {
			return nil, err
		}
	}
	g.topics, g.emptySince = g.subscribed(), now
	g.ResponsesLost()
	return g, nil
}

func (g *Group) restoreMember(now time.Time, arrival uint64, record []byte) error {
	m := &Member{arrival: arrival}
	stored := storedMember{Member: m}
	if err := grouprecord.Decode(record, grouprecord.ConsumerMember, stored.fields); err != nil {
		return err
	}
	m.Target, m.Assigned, m.revoking = fromStored(stored.targetTopics), fromStored(stored.assignedTopics), fromStored(stored.revokingTopics)
	owned := m.Assigned.union(m.revoking)
	if g.members[m.ID] != nil || len(owned) != len(stored.since) {
		return fmt.Errorf("%w: member %q", grouprecord.ErrDamaged, m.ID)
	}
	if m.Regex != "" && g.regexes[m.Regex] == nil {
		if _, err := compileRegex(m.Regex); err != nil {
			return fmt.Errorf("%w: member %q: %w", grouprecord.ErrDamaged, m.ID, err)
		}
	}
	for i, p := range owned {
		if _, taken := g.owners[p]; taken {
			return fmt.Errorf("%w: partition %d of topic %s has two owners", grouprecord.ErrDamaged, p.Number, p.Topic)
		}
		g.owners[p] = owner{m, stored.since[i]}
	}
	m.deadline = now.Add(g.sessionOf(m))
	if m.state == stateUnrevoked {
		m.revokeDeadline = now.Add(m.rebalanceTimeout)
	}
	g.arrivals = max(g.arrivals, arrival)
	g.index(m)
	return nil
}

// ResponsesLost records that members may have missed their last response. Each member's next
// heartbeat may then repeat a static join or the previous epoch, and need not send all fields.
// Its response carries the assignment.
func (g *Group) ResponsesLost() {
	for _, m := range g.members {
		m.responseLost = true
	}
}

// NeedsFreshImage reports whether the group still has the topics that it was restored with.
// A cached image may be older than those, and would revoke partitions.
func (g *Group) NeedsFreshImage() bool { return g.image != nil && g.image.restored }

// ContinueSessions gives the members of a restored group the session time that they had left when
// the stored group stopped.
func (g *Group) ContinueSessions(stored *Group, stoppedFor time.Duration) {
	for id, m := range g.members {
		if was := stored.members[id]; was != nil {
			m.deadline = was.deadline.Add(stoppedFor)
		}
	}
}
