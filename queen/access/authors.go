package access

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/dbcall"
	"queenmq/store"
)

// author is the stored form of the client that has scheduled a timer. It has the roles and the address of that moment.
type author struct {
	Client Identity `json:"client"`
	// AllowIfNoACL is the setting of the client's broker. An engine that fires timers need not have listeners, or any such setting.
	AllowIfNoACL bool `json:"allowIfNoAcl,omitempty"`
}

// Author returns what a timer stores of the client that schedules it. It is nil for the anonymous superuser:
// that is the operator, whose timers must not stop when it sets a password.
func (c *Checker) Author() []byte {
	if c == nil || c.id.Proof == ProofNone && c.service.Image().Superuser(c.id) {
		return nil
	}
	a := author{*c.id, c.service.cfg.AllowIfNoACL}
	a.Client.Credential, a.Client.Expires = "", time.Time{} // a timer outlasts a password and a token
	stored, _ := json.Marshal(a)                            // strings always encode
	return stored
}

// Authors authorizes the authors of due timers. It needs no Service, and its zero value is ready to use.
type Authors struct{ last atomic.Pointer[Rights] }

// Rights is one version of all users and ACLs, for either setting of Config.AllowIfNoACL.
type Rights struct {
	version      uuid.UUID
	closed, open func() *Image
}

// Rights returns the rights that are stored now. While they are unchanged, that costs one small query.
func (a *Authors) Rights(ctx context.Context, db *store.DB) (*Rights, error) {
	last, known := a.last.Load(), uuid.Nil
	if last != nil {
		known = last.version
	}
	rows, changed, err := db.ReadAccess(ctx, known)
	if !changed {
		return last, dbcall.Wrap("read users and ACLs", err)
	}
	image := func(allowIfNoACL bool) func() *Image {
		return sync.OnceValue(func() *Image { return newImage(rows, allowIfNoACL) })
	}
	last = &Rights{rows.Version, image(false), image(true)}
	a.last.Store(last)
	return last, nil
}

// RequireWrite returns ErrDenied unless a result of [Checker.Author] may write to a queue, and create it if it is missing.
func (r *Rights) RequireWrite(stored []byte, queue string, missing bool) error {
	var a author
	if err := json.Unmarshal(stored, &a); err != nil {
		return fmt.Errorf("%w: this broker cannot read the timer's author; schedule the timer again: %w", ErrDenied, err)
	}
	image, id := r.closed, &a.Client
	if a.AllowIfNoACL {
		image = r.open
	}
	m := image()
	if credentials := m.users[id.User].Credentials; id.Proof == ProofPassword && len(credentials) > 0 {
		id.Credential = credentials[0].id
	}
	var problem string
	switch {
	case !m.Valid(id):
		problem = "was removed or disabled"
	case !m.Allowed(id, Write, Topic(queue)):
		problem = "needs the write permission on " + Topic(queue).String()
	case missing && !m.mayCreate(id, queue):
		problem = "needs the create permission on " + Topic(queue).String()
	default:
		return nil
	}
	return fmt.Errorf("%w: the timer's author %s %s; restore that, schedule the timer again as another user, or cancel it", ErrDenied, id.Principal(), problem)
}
