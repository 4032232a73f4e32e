package groupmigration

import (
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/consumergroup"
)

// Classic consumers embed subscriptions and assignments in JoinGroup and SyncGroup as bytes.
// They are not decoded with kmsg, which allocates by declared array lengths.

var (
	errMalformed = errors.New("a member's subscription or assignment is malformed")
	errUserData  = errors.New("its assignor sends user data, which would be lost")
)

// subscription is the metadata of a classic consumer.
type subscription struct {
	topics []string // sorted, never nil
	owned  consumergroup.PartitionSet
	rack   *string
}

// decodeSubscription reads any version. Later versions only append fields.
func decodeSubscription(metadata []byte, image *consumergroup.TopicImage) (subscription, error) {
	r := kbin.Reader{Src: metadata}
	version, s := r.Int16(), subscription{topics: []string{}}
	for n := r.ArrayLen(); n > 0 && r.Ok(); n-- {
		s.topics = append(s.topics, r.String())
	}
	slices.Sort(s.topics)
	s.topics = slices.Compact(s.topics)
	r.NullableBytes() // user data
	// Some clients declare a later version but send the fields of version 0.
	if version >= 1 && len(r.Src) > 0 {
		s.owned = readPartitions(&r, image)
	}
	if version >= 3 && len(r.Src) > 0 {
		r.Int32() // generation
		s.rack = r.NullableString()
	}
	if version < 0 || !r.Ok() {
		return subscription{}, errMalformed
	}
	return s, nil
}

// decodeAssignment takes no bytes for an empty assignment.
func decodeAssignment(assignment []byte, image *consumergroup.TopicImage) (consumergroup.PartitionSet, error) {
	if len(assignment) == 0 {
		return nil, nil
	}
	r := kbin.Reader{Src: assignment}
	version, assigned, userData := r.Int16(), readPartitions(&r, image), r.NullableBytes()
	switch {
	case version < 0 || !r.Ok():
		return nil, errMalformed
	case len(userData) > 0:
		return nil, errUserData
	}
	return assigned, nil
}

// readPartitions skips partitions that do not exist.
func readPartitions(r *kbin.Reader, image *consumergroup.TopicImage) consumergroup.PartitionSet {
	var partitions []consumergroup.TopicPartition
	for topics := r.ArrayLen(); topics > 0 && r.Ok(); topics-- {
		topic := image.ByName[r.String()]
		for n := r.ArrayLen(); n > 0 && r.Ok(); n-- {
			if number := r.Int32(); 0 <= number && number < topic.Partitions {
				partitions = append(partitions, consumergroup.TopicPartition{Topic: topic.ID, Number: number})
			}
		}
	}
	return consumergroup.NewPartitionSet(partitions)
}

// EncodeAssignment writes version 0, which has the same fields as all later ones. It omits
// deleted topics.
func EncodeAssignment(assigned consumergroup.PartitionSet, image *consumergroup.TopicImage) []byte {
	a := kmsg.ConsumerMemberAssignment{UserData: []byte{}}
	for _, partitions := range consumergroup.ByTopic(assigned) {
		if name, ok := image.Names[partitions[0].Topic]; ok {
			a.Topics = append(a.Topics, kmsg.ConsumerMemberAssignmentTopic{Topic: name, Partitions: consumergroup.Numbers(partitions)})
		}
	}
	return a.AppendTo(nil)
}
