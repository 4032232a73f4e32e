package kafkaread

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const offsetsTopic = "__consumer_offsets"

// probedPartitions is the number of partitions of the offsets topic that ProbeCoordinators covers.
// Kafka's default is 50.
const probedPartitions = 200

// ErrNoCoordinator means that some groups have no coordinator. Kafka leaves those out of its list
// without an error.
var ErrNoCoordinator = errors.New("some groups have no coordinator")

// LacksCoordinator reports whether a request for a group failed because it has no coordinator.
func LacksCoordinator(err error) bool {
	return errors.Is(err, ErrNoCoordinator) || errors.Is(err, kerr.CoordinatorNotAvailable)
}

// GroupList is the result of Groups.
type GroupList struct {
	Groups []Group // by name
	// Incomplete is an ErrNoCoordinator if groups may be missing.
	Incomplete error
	// Unchecked means that the cluster does not list its offsets topic, so only ProbeCoordinators can tell.
	Unchecked bool
}

// Groups lists the groups that the login may see. It fails unless all brokers respond. Call Topics
// without names first.
func (c *Cluster) Groups(ctx context.Context) (list GroupList, err error) {
	// Older versions create the offsets topic when they are asked for it by name.
	if !c.listsOffsetsTopic.Load() {
		list.Unchecked = true
		list.Groups, err = c.listGroups(ctx)
		return list, err
	}
	before, err := c.offsetsTopic(ctx)
	if err != nil {
		return list, err
	}
	list.Groups, err = c.listGroups(ctx)
	if err != nil {
		return list, err
	}
	after, err := c.offsetsTopic(ctx)
	switch leaderless := slices.IndexFunc(after.Partitions, func(p Partition) bool { return p.Leader < 0 }); {
	case after.Err != nil:
		list.Incomplete = fmt.Errorf("%w: %s: %w", ErrNoCoordinator, offsetsTopic, after.Err)
	case leaderless >= 0:
		list.Incomplete = fmt.Errorf("%w: partition %d of %s has no leader", ErrNoCoordinator, leaderless, offsetsTopic)
	case !slices.Equal(before.Partitions, after.Partitions):
		list.Incomplete = fmt.Errorf("%w: the leaders of %s are changing", ErrNoCoordinator, offsetsTopic)
	}
	return list, err
}

func (c *Cluster) offsetsTopic(ctx context.Context) (Topic, error) {
	topics, err := c.Topics(ctx, offsetsTopic)
	if err != nil || len(topics) != 1 {
		return Topic{Err: errNoResponse}, err
	}
	return topics[0], nil
}

// ProbeCoordinators asks for the coordinators of unused group names that start with prefix, and
// returns an ErrNoCoordinator if one has none. It learns nothing if the login may not describe them.
func (c *Cluster) ProbeCoordinators(ctx context.Context, list GroupList, prefix string) error {
	if len(list.Groups) == 0 { // unless the offsets topic is hidden, there is none, and the probe would create it
		if hidden, err := c.HidesTopics(ctx, offsetsTopic); err != nil || !hidden {
			return err
		}
	}
	// Kafka takes the Java hash code of a name modulo the number of partitions. These are consecutive.
	req, stem := kmsg.NewPtrFindCoordinatorRequest(), UnusedName(prefix)
	for i := range rune(probedPartitions) {
		req.CoordinatorKeys = append(req.CoordinatorKeys, stem+string([]rune{'A' + i/31, 'A' + i%31}))
	}
	for _, shard := range c.client.RequestSharded(ctx, req) {
		resp, ok := shard.Resp.(*kmsg.FindCoordinatorResponse)
		if !ok || resp == nil {
			return shard.Err
		}
		codes := []int16{resp.ErrorCode}
		for _, found := range resp.Coordinators {
			codes = append(codes, found.ErrorCode)
		}
		if slices.Contains(codes, kerr.CoordinatorNotAvailable.Code) {
			return fmt.Errorf("%w: a partition of %s has no leader", ErrNoCoordinator, offsetsTopic)
		}
	}
	return nil
}
