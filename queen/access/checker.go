package access

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

// Checker authorizes the operations of one request against the newest image. Before its
// first refusal it asks PostgreSQL for changes. It is safe for concurrent use.
// A nil Checker allows everything.
type Checker struct {
	ctx     context.Context
	service *Service
	id      *Identity
	refresh sync.Once
}

// Checker returns the checker for a request by id. A nil Service returns nil.
func (s *Service) Checker(ctx context.Context, id *Identity) *Checker {
	if s == nil {
		return nil
	}
	return &Checker{ctx: ctx, service: s, id: id}
}

func (c *Checker) holds(test func(*Image) bool) bool {
	if c == nil || test(c.service.Image()) {
		return true
	}
	c.refresh.Do(func() { _ = c.service.Refresh(c.ctx) }) // in an outage the last image decides
	return test(c.service.Image())
}

// Valid is [Image.Valid].
func (c *Checker) Valid() bool {
	return c.holds(func(m *Image) bool { return m.Valid(c.id) })
}

// Allowed logs nothing. Use it to filter lists, and for the first of two alternatives.
func (c *Checker) Allowed(op Operation, resource Resource) bool {
	return c.holds(func(m *Image) bool { return m.Allowed(c.id, op, resource) })
}

// AllowedAny is [Image.AllowedAny].
func (c *Checker) AllowedAny(op Operation, kind Kind) bool {
	return c.holds(func(m *Image) bool { return m.AllowedAny(c.id, op, kind) })
}

// Require returns ErrDenied and writes to the audit log unless the operation is allowed.
// If the identity itself is no longer valid, it returns ErrRevoked.
func (c *Checker) Require(op Operation, resource Resource) error {
	if c.Allowed(op, resource) {
		return nil
	}
	if !c.Valid() {
		return ErrRevoked
	}
	c.service.audit.denied(time.Now(), c.id, op, resource)
	refused := &denial{principal: c.id.Principal(), op: op, resource: resource.String()}
	if c.id.needsLogin(op, resource.Kind) {
		refused.obstacle = obstacleLogin
	} else if c.service.Image().Denied(c.id, op, resource) {
		refused.obstacle = obstacleACL
	}
	return refused
}

// denial is the ErrDenied of one operation.
type denial struct {
	principal string
	op        Operation
	resource  string
	obstacle  string // set if granting the permission would not help
}

const (
	obstacleLogin = ", which requires a login"
	obstacleACL   = ", which an ACL denies"
)

func (d *denial) Unwrap() error { return ErrDenied }

// RequiresLogin reports whether no ACL could allow the operation. The HTTP API passes that on.
func (d *denial) RequiresLogin() bool { return d.obstacle == obstacleLogin }

func (d *denial) Error() string {
	return fmt.Sprintf("%v: %s needs the %s permission on %s%s", ErrDenied, d.principal, d.op, d.resource, d.obstacle)
}

// Redact replaces the resource in an error of Require, for a client that did not name it. It
// returns any other error unchanged.
func Redact(err error, resource string) error {
	if d, ok := errors.AsType[*denial](err); ok {
		return &denial{d.principal, d.op, resource, d.obstacle}
	}
	return err
}

// Denied is [Image.Denied]. Use it for a resource that is open unless an ACL closes it.
func (c *Checker) Denied(op Operation, resource Resource) bool {
	return !c.holds(func(m *Image) bool { return !m.Denied(c.id, op, resource) })
}

// RequireCreate requires Create on the topic or on the cluster.
func (c *Checker) RequireCreate(topic string) error {
	if c.holds(func(m *Image) bool { return m.mayCreate(c.id, topic) }) {
		return nil
	}
	return c.Require(Create, Topic(topic))
}

// Watch returns a context for a request that waits. It calls check in another goroutine,
// at once and after every change, and cancels the context with the first error as its
// cause. A nil Service never calls check.
func (s *Service) Watch(ctx context.Context, check func(*Image) error) (context.Context, context.CancelFunc) {
	if s == nil {
		return ctx, func() {}
	}
	ctx, cancel := context.WithCancelCause(ctx)
	go func() {
		for ctx.Err() == nil {
			image := s.Image()
			if err := check(image); err != nil {
				cancel(err)
			}
			select {
			case <-image.Replaced():
			case <-ctx.Done():
			}
		}
	}()
	return ctx, func() { cancel(nil) }
}
