package admin

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"queenmq/queen/access"
)

// accessFor requires an action and returns the service that holds users, ACLs and quotas.
func (c Caller) accessFor(a Action) (*access.Service, error) {
	if c.service.cfg.Access == nil {
		return nil, fmt.Errorf("%w: this server runs without users and ACLs", ErrNotServed)
	}
	return c.service.cfg.Access, c.Require(a, "", "")
}

// image returns users, ACLs and quotas, including the latest changes made through other brokers.
func (c Caller) image(ctx context.Context, a Action) (*access.Image, error) {
	service, err := c.accessFor(a)
	if err != nil {
		return nil, err
	}
	err = service.Refresh(ctx)
	return service.Image(), err
}

// User is a stored user, or a disabled name for which no user is stored.
type User struct {
	access.User
	Stored, Disabled bool
}

// Users returns all users, sorted by name.
func (c Caller) Users(ctx context.Context) ([]User, error) {
	image, err := c.image(ctx, DescribeCluster)
	if err != nil {
		return nil, err
	}
	var users []User
	for _, u := range image.Users() {
		users = append(users, User{User: u, Stored: true, Disabled: image.Disabled(u.Name)})
	}
	for _, name := range image.DisabledUsers() {
		if _, stored := image.User(name); !stored {
			users = append(users, User{User: access.User{Name: name}, Disabled: true})
		}
	}
	slices.SortFunc(users, func(a, b User) int { return strings.Compare(a.Name, b.Name) })
	return users, nil
}

// SetUserDisabled is [access.Service.SetDisabled].
func (c Caller) SetUserDisabled(ctx context.Context, name string, disabled bool) error {
	service, err := c.accessFor(AlterAccess)
	if err != nil {
		return err
	}
	return service.SetDisabled(ctx, c.id, name, disabled)
}

// CreateUser is [access.Service.CreateUser].
func (c Caller) CreateUser(ctx context.Context, name, password string, superuser bool) error {
	service, err := c.accessFor(AlterAccess)
	if err != nil {
		return err
	}
	return service.CreateUser(ctx, c.id, name, password, superuser)
}

// UpdateUser is [access.Service.UpdateUser].
func (c Caller) UpdateUser(ctx context.Context, name string, password *string, superuser *bool) error {
	service, err := c.accessFor(AlterAccess)
	if err != nil {
		return err
	}
	return service.UpdateUser(ctx, c.id, name, password, superuser)
}

// DeleteUser is [access.Service.DeleteUser].
func (c Caller) DeleteUser(ctx context.Context, name string) error {
	service, err := c.accessFor(AlterAccess)
	if err != nil {
		return err
	}
	return service.DeleteUser(ctx, c.id, name)
}

// ACLs returns the ACLs that f selects, sorted by principal and resource.
func (c Caller) ACLs(ctx context.Context, f access.Filter) ([]access.ACL, error) {
	image, err := c.image(ctx, DescribeCluster)
	if err != nil {
		return nil, err
	}
	return image.ACLs(f), f.Validate()
}

// Lockouts returns the distinct [access.Image.Lockout] warnings of ACLs that are about to be created.
func (c Caller) Lockouts(ctx context.Context, acls []access.ACL) (warnings []string, _ error) {
	image, err := c.image(ctx, AlterAccess)
	if err != nil {
		return nil, err
	}
	for _, a := range acls {
		if w := image.Lockout(a); w != "" && len(warnings) < lockoutsMax && !slices.Contains(warnings, w) {
			warnings = append(warnings, w)
		}
	}
	return warnings, nil
}

const lockoutsMax = 10

// CreateACLs stores all of the ACLs, or none if one fails [access.ACL.Check]. Show the user the
// [access.ACL.Warning] of each, and their Lockouts.
func (c Caller) CreateACLs(ctx context.Context, acls []access.ACL) error {
	service, err := c.accessFor(AlterAccess)
	if err != nil {
		return err
	}
	for _, a := range acls {
		if err := a.Check(); err != nil {
			return err
		}
	}
	return service.CreateACLs(ctx, c.id, acls)
}

// DeleteACLs is [access.Service.DeleteACLs].
func (c Caller) DeleteACLs(ctx context.Context, filters []access.Filter) ([][]access.ACL, error) {
	service, err := c.accessFor(AlterAccess)
	if err != nil {
		return nil, err
	}
	return service.DeleteACLs(ctx, c.id, filters)
}

// Decide returns the decision for another client, which is given by its user, roles and host.
func (c Caller) Decide(ctx context.Context, client access.Identity, op access.Operation, on access.Resource) (access.Decision, error) {
	image, err := c.image(ctx, DescribeCluster)
	if err != nil {
		return access.Decision{}, err
	}
	return image.Decide(image.Impersonate(client.User, client.Roles, client.Host), op, on), nil
}
