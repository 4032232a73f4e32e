package client

import (
	"context"
	"net/url"

	"queenmq/queen/api"
)

// Users lists the stored users.
func (c *Client) Users(ctx context.Context) (api.UserList, error) {
	return call[api.UserList](ctx, c, "GET", Path(nil, "users"), nil)
}

// CreateUser creates a user.
func (c *Client) CreateUser(ctx context.Context, r api.UserRequest) error {
	_, err := call[api.Success](ctx, c, "POST", Path(nil, "users"), r)
	return err
}

// UpdateUser changes a user's password or superuser flag.
func (c *Client) UpdateUser(ctx context.Context, user string, r api.UserRequest) error {
	_, err := call[api.Success](ctx, c, "PATCH", Path(nil, "users", user), r)
	return err
}

// DeleteUser deletes a user and keeps its ACLs.
func (c *Client) DeleteUser(ctx context.Context, user string) error {
	_, err := call[api.Success](ctx, c, "DELETE", Path(nil, "users", user), nil)
	return err
}

// ACLs lists ACLs. Parameters: principal, resourceType, resourceName.
func (c *Client) ACLs(ctx context.Context, query url.Values) (api.ACLList, error) {
	return call[api.ACLList](ctx, c, "GET", Path(query, "acls"), nil)
}

// CreateACLs stores ACLs. Every field of an ACL must be set.
func (c *Client) CreateACLs(ctx context.Context, acls ...api.ACL) (api.ACLsCreated, error) {
	return call[api.ACLsCreated](ctx, c, "POST", Path(nil, "acls"), api.ACLList{ACLs: acls})
}

// DeleteACLs deletes ACLs and returns those that existed.
func (c *Client) DeleteACLs(ctx context.Context, acls ...api.ACL) (api.ACLList, error) {
	return call[api.ACLList](ctx, c, "POST", Path(nil, "acls", "delete"), api.ACLList{ACLs: acls})
}

// CheckACL returns the decision for an operation. Parameters: user or roles, operation,
// resourceType and resourceName (all required), host.
func (c *Client) CheckACL(ctx context.Context, query url.Values) (api.Decision, error) {
	return call[api.Decision](ctx, c, "GET", Path(query, "acls", "check"), nil)
}

// Quotas lists the client quotas.
func (c *Client) Quotas(ctx context.Context) (api.QuotaList, error) {
	return call[api.QuotaList](ctx, c, "GET", Path(nil, "quotas"), nil)
}

// AlterQuotas applies all of the changes or none, and returns the quotas that their entities have afterward.
func (c *Client) AlterQuotas(ctx context.Context, changes ...api.QuotaChange) (api.QuotaList, error) {
	return call[api.QuotaList](ctx, c, "POST", Path(nil, "quotas"), map[string]any{"quotas": changes})
}
