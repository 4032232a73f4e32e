// Package groupmetadata describes a stored group in the format that Kafka uses for classic groups
// in __consumer_offsets. Lag monitors read no other format, so KIP-848 groups get it too.
package groupmetadata

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/classicgroup"
	"queenmq/kafkawire/internal/consumergroup"
	"queenmq/kafkawire/internal/groupmigration"
	"queenmq/kafkawire/internal/grouprecord"
)

// Value returns the record value for a group. A group without records is empty. The result is nil
// while a classic group rebalances, as Kafka writes nothing then, and for records that cannot be decoded.
func Value(records map[int64][]byte) []byte {
	v, ok := kmsg.GroupMetadataValue{ProtocolType: classicgroup.ConsumerProtocolType}, true
	switch {
	case grouprecord.Set(records).Is(grouprecord.ConsumerGroup):
		ok = describeConsumer(records, &v)
	case len(records) > 0:
		ok = describeClassic(records, &v)
	}
	if !ok {
		return nil
	}
	// The lowest version that holds the group, because older monitors skip newer ones. Version 2 only adds a time that is not stored.
	v.Version, v.CurrentStateTimestamp = 1, -1
	for _, m := range v.Members {
		if m.InstanceID != nil {
			v.Version = 3
		}
	}
	return v.AppendTo(nil)
}

func describeClassic(records grouprecord.Set, v *kmsg.GroupMetadataValue) bool {
	g, err := classicgroup.Restore(classicgroup.Limits{}, time.Time{}, records)
	if err != nil || g.State() != classicgroup.Stable && g.State() != classicgroup.Empty {
		return false
	}
	generation, members := g.HandOver(time.Time{})
	v.ProtocolType, v.Generation = g.ProtocolType(), generation
	for i, m := range g.Members() {
		v.Protocol, v.Leader = optional(g.Protocol()), optional(g.Leader())
		v.Members = append(v.Members, kmsg.GroupMetadataValueMember{
			MemberID: m.ID, InstanceID: optional(m.InstanceID), ClientID: m.ClientID, ClientHost: "/" + m.ClientHost,
			RebalanceTimeoutMillis: millis(members[i].Join.RebalanceTimeout), SessionTimeoutMillis: millis(members[i].Join.SessionTimeout),
			Subscription: m.Metadata(g.Protocol()), Assignment: m.Assignment,
		})
	}
	return true
}

// describeConsumer names no leader and no session timeouts, because the broker assigns the partitions and sets the timeout.
func describeConsumer(records grouprecord.Set, v *kmsg.GroupMetadataValue) bool {
	g, err := consumergroup.Restore(consumergroup.Limits{}, time.Time{}, records)
	if err != nil {
		return false
	}
	v.Generation = g.Epoch()
	if g.Len() > 0 {
		v.Protocol = optional(g.Assignor())
	}
	for _, m := range g.Members() {
		subscription := kmsg.ConsumerMemberMetadata{Topics: m.TopicNames}
		v.Members = append(v.Members, kmsg.GroupMetadataValueMember{
			MemberID: m.ID, InstanceID: optional(m.InstanceID), ClientID: m.ClientID, ClientHost: "/" + m.ClientHost,
			RebalanceTimeoutMillis: millis(m.RebalanceTimeout()),
			Subscription:           subscription.AppendTo(nil), Assignment: groupmigration.EncodeAssignment(m.Assigned, g.Image()),
		})
	}
	return true
}

func millis(d time.Duration) int32 { return int32(d.Milliseconds()) }

func optional(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}
