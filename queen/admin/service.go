package admin

import (
	"context"
	"errors"
	"fmt"
	"time"

	"queenmq/queen/access"
	"queenmq/queen/queentype"
)

// Groups provides the members of Kafka groups, wherever they are coordinated.
// *kafkawire.Server implements it.
type Groups interface {
	// GroupStates returns the state of each group that a user may describe, by Kafka group id.
	GroupStates(ctx context.Context, as *access.Identity) (map[string]string, error)
	// GroupMembership describes a group to a user. An unknown group has no members.
	GroupMembership(ctx context.Context, as *access.Identity, id string) (queentype.GroupMembership, error)
	// GroupTimeouts returns the timeouts of the members of groups without configs.
	GroupTimeouts() (session, heartbeat time.Duration)
}

// Config holds the dependencies of a Service.
type Config struct {
	Engine Engine
	// Access authorizes callers. If it is nil, everything is allowed.
	Access *access.Service
	// Groups is optional. Without it, members cannot be listed, and a share group counts as in
	// use only while it has a locked record.
	Groups Groups
	// Topics is optional. Without it, topics cannot be created or altered from topic configs.
	Topics Topics
	// PartitionsMax limits the partitions of a topic. 0 is unlimited.
	PartitionsMax int
}

// ErrNotServed means that the Config lacks a dependency of the operation.
var ErrNotServed = errors.New("not served")

// Service runs administrative operations. It has no state of its own.
type Service struct{ cfg Config }

// New returns a Service.
func New(cfg Config) *Service { return &Service{cfg} }

// Caller runs the operations of one request on behalf of a client.
type Caller struct {
	service *Service
	engine  Engine
	id      *access.Identity
	check   *access.Checker // nil without Config.Access
}

// As returns the Caller for a request that lasts as long as ctx. id may be nil without Config.Access.
func (s *Service) As(ctx context.Context, id *access.Identity) Caller {
	return Caller{s, s.cfg.Engine, id, s.cfg.Access.Checker(ctx, id)}
}

// Checker returns the checker of the caller's request.
func (c Caller) Checker() *access.Checker { return c.check }

// Exempt reports whether the caller may do everything, so that lookups can be skipped.
func (c Caller) Exempt() bool { return c.check == nil || c.service.cfg.Access.Image().Superuser(c.id) }

func invalid(format string, args ...any) error {
	return fmt.Errorf("%w: %s", queentype.ErrInvalidRequest, fmt.Sprintf(format, args...))
}
