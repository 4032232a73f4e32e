package kafkawire

import (
	"context"
	"fmt"

	"queenmq/kafkawire/internal/coordinator"
	"queenmq/queen/queentype"
	"queenmq/store"
)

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
