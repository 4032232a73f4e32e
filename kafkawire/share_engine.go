package kafkawire

import (
	"context"
	"fmt"

	"queenmq/kafkawire/internal/coordinator"
	"queenmq/queen"
)

// ShareEngine is implemented by an Engine that supports share groups (KIP-932). With any other
// Engine, their requests are not advertised. The methods are documented on queen.Engine.
type ShareEngine interface {
	InitShareGroup(ctx context.Context, group string, topics []queen.QueueRef) error
	IsShareGroup(ctx context.Context, group string) (bool, error)
	ShareGroups(ctx context.Context) ([]string, error)
	ShareFetch(ctx context.Context, r queen.ShareFetchRequest) (queen.ShareFetchResult, error)
	CloseShareSession(ctx context.Context, c queen.ShareConsumer, partitions []queen.PartitionRef) error
	ShareOffsets(ctx context.Context, group string, refs []queen.PartitionRef) ([]queen.ShareOffset, error)
	AlterShareOffsets(ctx context.Context, group string, fence queen.Fence, offsets []queen.ShareOffset) ([]error, error)
	DeleteShareOffsets(ctx context.Context, group string, fence queen.Fence, topics []queen.QueueRef) ([]error, error)
}

// sharesEnabled reports whether the engine supports share groups.
func (s *Server) sharesEnabled() bool { return s.shares != nil }

func errWrongGroupType(group, kind string) error {
	return fmt.Errorf("%w: %q is a %s group; choose another group id", queen.ErrGroupType, group, kind)
}

// checkNotShareGroup returns queen.ErrGroupType if a consumer tries to join a share group. It
// needs a query only for the first member of a group.
func (s *Server) checkNotShareGroup(ctx context.Context, group string, fence queen.Fence) error {
	if !s.sharesEnabled() || s.groups.ViewShare(group, fence, nil) == coordinator.WrongProtocol {
		return nil
	}
	ctx, cancel := withRequestTimeout(ctx, 0)
	defer cancel()
	isShare, err := s.shares.IsShareGroup(ctx, group)
	if isShare {
		return errWrongGroupType(group, "share")
	}
	return err
}

// checkShareGroupEmpty returns an error if the group has members or is a consumer group.
func (s *Server) checkShareGroupEmpty(group string, fence queen.Fence) error {
	switch s.groups.ViewShare(group, fence, nil) {
	case coordinator.Found:
		return fmt.Errorf("%w: %q has members; stop them first", queen.ErrGroupNotEmpty, group)
	case coordinator.WrongProtocol:
		return errWrongGroupType(group, "consumer")
	default:
		return nil
	}
}
