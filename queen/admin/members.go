package admin

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"queenmq/queen/access"
	"queenmq/queen/queentype"
)

var errNoGroups = fmt.Errorf("%w: this server has no Kafka listener to ask for the members of groups", ErrNotServed)

// GroupStates returns the state of each Kafka group that the caller may describe, by name. If a
// broker does not respond, it returns the other brokers' groups and an error.
func (c Caller) GroupStates(ctx context.Context) (map[string]string, error) {
	if c.service.cfg.Groups == nil {
		return nil, errNoGroups
	}
	byID, err := c.service.cfg.Groups.GroupStates(ctx, c.identity())
	states := make(map[string]string, len(byID))
	for id, state := range byID {
		if name, err := queentype.StoredGroupName(id); err == nil && c.Can(DescribeGroup, "", name) {
			states[name] = state
		}
	}
	return states, err
}

// GroupMembership returns a group's Kafka members, without the topics hidden from the caller. An
// unknown group has no members.
func (c Caller) GroupMembership(ctx context.Context, group string) (queentype.GroupMembership, error) {
	if err := c.Require(DescribeGroup, "", group); err != nil {
		return queentype.GroupMembership{}, err
	}
	m, err := c.membership(ctx, group)
	for _, member := range m.Members {
		maps.DeleteFunc(member.Assigned, func(topic string, _ []int32) bool { return !c.sees(topic) })
	}
	return m, err
}

// DescribeGroup is GroupMembership for a group that must exist. A group with offsets but no Kafka
// members is Empty. For a group with neither, it returns queentype.ErrUnknownGroup.
func (c Caller) DescribeGroup(ctx context.Context, group string) (queentype.GroupMembership, error) {
	m, err := c.GroupMembership(ctx, group)
	if err != nil || len(m.Members) > 0 {
		return m, err
	}
	offsets, err := c.GroupPositions(ctx, queentype.PositionsQuery{Group: group, Limit: 1, SkipWaiting: true})
	if err == nil && len(offsets.Partitions) == 0 && !c.readsEmptiedQueue(ctx, group) {
		err = fmt.Errorf("%w: %q has no members and no committed offsets", queentype.ErrUnknownGroup, cmp.Or(group, access.DefaultGroupName))
	}
	m.State = cmp.Or(m.State, "Empty")
	return m, err
}

// readsEmptiedQueue reports whether a group reads a visible queue whose partitions have all been deleted.
func (c Caller) readsEmptiedQueue(ctx context.Context, group string) bool {
	names, _ := c.engine.QueuesOfGroup(ctx, group) // after an error, the group counts as unknown
	return slices.ContainsFunc(names, func(name string) bool {
		q, err := c.Queue(ctx, name)
		return err == nil && q.FreeNumbers > 0 && c.Can(DescribeLag, name, group)
	})
}

func (c Caller) membership(ctx context.Context, group string) (none queentype.GroupMembership, _ error) {
	switch _, err := queentype.StoredHTTPGroup(group); {
	case err != nil || group == "":
		return none, err
	case c.service.cfg.Groups == nil:
		return none, errNoGroups
	}
	return c.service.cfg.Groups.GroupMembership(ctx, c.identity(), queentype.KafkaGroupID(group))
}

// identity is never nil, because other brokers need one even if this broker has no users.
func (c Caller) identity() *access.Identity {
	if c.id == nil {
		return access.Anonymous("")
	}
	return c.id
}
