package kafkawire

import (
	"context"
	"errors"
	"fmt"

	"queenmq/kafkawire/internal/coordinator"
	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/access"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// checkCoordinator is checkCoordinatorAllowEmpty for the requests in which Kafka rejects the
// empty group id: all but OffsetCommit, OffsetFetch, DescribeGroups and DeleteGroups.
func (c *conn) checkCoordinator(r *request, op access.Operation, group string) (fence store.Fence, code int16) {
	if group == "" {
		return fence, errcode.InvalidGroupID
	}
	return c.checkCoordinatorAllowEmpty(r, op, group)
}

// checkCoordinatorAllowEmpty checks that the client may perform op on the group and that
// this broker coordinates it, and waits until the group is loaded. It returns the fence for the
// group's writes. If the group moves to another broker first, the write is rejected.
func (c *conn) checkCoordinatorAllowEmpty(r *request, op access.Operation, group string) (fence store.Fence, code int16) {
	if !coordinator.ValidGroupID(group) {
		return fence, errcode.InvalidGroupID
	}
	if err := r.require(op, access.Group(group)); err != nil {
		return fence, coordinatorCode(err)
	}
	at := c.srv.engine.Coordinator(group)
	if !at.Mine {
		return fence, errcode.NotCoordinator
	}
	return at.Fence, c.srv.groups.Load(c.ctx, at.Fence)
}

// releaseFrame releases the memory reserved for a request once its body is not needed. A
// handler that waits for a rebalance calls it first, because the requests that complete the
// rebalance need that memory.
func (c *conn) releaseFrame(r *request) {
	c.srv.requestMemory.release(&r.memory)
	r.body = nil
}

// interruptedCode maps a wait ended by shutdown or a revoked ACL to its code. It passes on
// any other error, which closes the connection.
func interruptedCode(err error) (int16, error) {
	if errors.Is(err, queentype.ErrClosing) || errors.Is(err, errGroupDenied) {
		return coordinatorCode(err), nil
	}
	return errcode.None, err
}

func errWrongGroupType(group, kind string) error {
	return fmt.Errorf("%w: %q is a %s group; choose another group id", queentype.ErrGroupType, group, kind)
}

// checkNotShareGroup returns queentype.ErrGroupType if a consumer tries to join a share group. It
// needs a query only for the first member of a group.
func (s *Server) checkNotShareGroup(ctx context.Context, group string, fence store.Fence) error {
	if s.groups.ViewShare(group, fence, nil) == coordinator.WrongProtocol {
		return nil
	}
	ctx, cancel := withRequestTimeout(ctx, 0)
	defer cancel()
	isShare, err := s.engine.IsShareGroup(ctx, group)
	if isShare {
		return errWrongGroupType(group, "share")
	}
	return err
}

// checkShareGroupEmpty returns an error if the group has members or is a consumer group.
func (s *Server) checkShareGroupEmpty(group string, fence store.Fence) error {
	switch s.groups.ViewShare(group, fence, nil) {
	case coordinator.Found:
		return fmt.Errorf("%w: %q has members; stop them first", queentype.ErrGroupNotEmpty, group)
	case coordinator.WrongProtocol:
		return errWrongGroupType(group, "consumer")
	default:
		return nil
	}
}
