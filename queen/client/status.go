package client

import (
	"context"

	"queenmq/queen/api"
)

// Ready returns nil if the broker accepts writes.
func (c *Client) Ready(ctx context.Context) error {
	_, err := call[api.Health](ctx, c, "GET", "/readyz", nil)
	return err
}

// Status describes the broker and its peers. It works without the database.
func (c *Client) Status(ctx context.Context) (api.BrokerStatus, error) {
	return call[api.BrokerStatus](ctx, c, "GET", "/status", nil)
}

// Overview returns the cluster's totals.
func (c *Client) Overview(ctx context.Context) (api.Overview, error) {
	return call[api.Overview](ctx, c, "GET", Path(nil, "status"), nil)
}
