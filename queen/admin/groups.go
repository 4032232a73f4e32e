package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"queenmq/queen/access"
	"queenmq/queen/queentype"
)

// Seek is groups.OffsetStore.Seek.
func (c Caller) Seek(ctx context.Context, group, queue, partition string, to queentype.SeekTo) ([]queentype.Sought, error) {
	if err := c.Require(SeekGroup, queue, group); err != nil {
		return nil, err
	}
	return c.engine.Seek(ctx, group, queue, partition, to)
}

// SeekPage is groups.OffsetStore.SeekPage.
func (c Caller) SeekPage(ctx context.Context, group, queue string, from int, to queentype.SeekTo) (page []queentype.Sought, next int, err error) {
	if err := c.Require(SeekGroup, queue, group); err != nil {
		return nil, 0, err
	}
	return c.engine.SeekPage(ctx, group, queue, from, to)
}

// SetSubscription is groups.OffsetStore.SetSubscription. It can make consumers skip messages, so it
// needs the permissions for a seek in every queue of the group.
func (c Caller) SetSubscription(ctx context.Context, group string, at time.Time) error {
	if err := c.Require(SetSubscription, "", group); err != nil {
		return err
	}
	if !c.Exempt() {
		queues, err := c.engine.QueuesOfGroup(ctx, group)
		if err != nil {
			return err
		}
		for _, queue := range queues {
			if err := c.Require(SeekGroup, queue, group); err != nil {
				return access.Redact(err, "every queue of the group")
			}
		}
	}
	return c.engine.SetSubscription(ctx, group, at)
}

// DeleteGroup deletes a group's offsets. Unless forced, it returns queentype.ErrGroupNotEmpty while the
// group has a member, a lease or a locked record in the selected queues. It ignores d.IgnoreMembers.
//
// As in Kafka, the permission on a named group covers its offsets in all queues. The default group
// is shared by everyone, so it is deleted only from the queues that the caller may read.
func (c Caller) DeleteGroup(ctx context.Context, d queentype.GroupDeletion) error {
	action := DeleteOffsets
	if d.Queue == "" {
		action = DeleteGroup
	}
	err := c.Require(action, d.Queue, d.Group)
	switch {
	case err != nil:
	case d.Group == "" && d.Queue == "" && !c.Exempt():
		err = c.deleteDefaultGroup(ctx, d)
	default:
		err = c.deleteOffsets(ctx, d)
	}
	if errors.Is(err, queentype.ErrGroupNotEmpty) && !d.Force {
		return fmt.Errorf("%w; stop its consumers, or force the deletion", err)
	}
	return err
}

func (c Caller) deleteDefaultGroup(ctx context.Context, d queentype.GroupDeletion) error {
	queues, err := c.engine.QueuesOfGroup(ctx, "")
	if err != nil {
		return err
	}
	deleted := 0
	for _, d.Queue = range queues {
		if !c.Can(DeleteOffsets, d.Queue, "") {
			continue
		}
		switch err := c.deleteOffsets(ctx, d); {
		case err == nil:
			deleted++
		case !errors.Is(err, queentype.ErrUnknownGroup) && !errors.Is(err, queentype.ErrUnknownQueue):
			return fmt.Errorf("%w in queue %q (queues deleted before it: %d)", err, d.Queue, deleted)
		}
	}
	if deleted == 0 {
		return fmt.Errorf("%w: %q has no offsets in a queue that you may read", queentype.ErrUnknownGroup, access.DefaultGroupName)
	}
	return nil
}

func (c Caller) deleteOffsets(ctx context.Context, d queentype.GroupDeletion) (err error) {
	d.IgnoreMembers = false
	if !d.Force && d.Group != "" && c.service.cfg.Groups != nil {
		d.IgnoreMembers, err = c.checkMembers(ctx, d)
		if err != nil {
			return err
		}
	}
	return c.engine.DeleteGroupOffsets(ctx, d)
}

// checkMembers asks the coordinator for what the engine cannot check: the members of a share
// group, and the topics that members read. It reports whether there are members that read only
// other queues than d.Queue.
func (c Caller) checkMembers(ctx context.Context, d queentype.GroupDeletion) (elsewhere bool, _ error) {
	share, err := c.engine.IsShareGroup(ctx, queentype.KafkaGroupID(d.Group))
	if err != nil || !share && d.Queue == "" {
		return false, err
	}
	m, err := c.membership(ctx, d.Group)
	reads := func(member queentype.GroupMember) bool { return len(member.Assigned[d.Queue]) > 0 }
	switch {
	case err != nil && !share: // the engine refuses if there is any member
		return false, nil
	case errors.Is(err, access.ErrDenied) && c.Can(DescribeGroup, "", d.Group): // members read hidden topics
	case err != nil || len(m.Members) == 0:
		return false, err
	case d.Queue != "" && m.State == "Stable" && !slices.ContainsFunc(m.Members, reads):
		return true, nil
	}
	return false, fmt.Errorf("%w: %q has Kafka consumers", queentype.ErrGroupNotEmpty, d.Group)
}
