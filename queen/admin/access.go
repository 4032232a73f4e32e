package admin

import (
	"context"
	"fmt"

	"queenmq/queen/access"
)

// accessFor requires an action and returns the service that holds users, ACLs and quotas.
func (c Caller) accessFor(a Action) (*access.Service, error) {
	if c.cfg.Access == nil {
		return nil, fmt.Errorf("%w: this server runs without users and ACLs", ErrNotServed)
	}
	return c.cfg.Access, c.Require(a, "", "")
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

// Users returns all users, sorted by name.
func (c Caller) Users(ctx context.Context) ([]access.User, error) {
	image, err := c.image(ctx, DescribeCluster)
	if err != nil {
		return nil, err
	}
	return image.Users(), nil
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

// CreateACLs stores all of the ACLs, or none if one fails [access.ACL.Check]. Show the user the
// [access.ACL.Warning] of each.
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
