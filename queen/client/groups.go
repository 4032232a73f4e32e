package client

import (
	"context"
	"net/url"
	"strings"

	"queenmq/queen/api"
)

// Groups lists each group once per queue. Parameters: search, limit, offset.
func (c *Client) Groups(ctx context.Context, query url.Values) ([]api.GroupLag, error) {
	return call[[]api.GroupLag](ctx, c, "GET", Path(query, "consumer-groups"), nil)
}

// Group returns a page of a group's offsets. Parameters: queue, fromQueue, fromPartition, limit.
func (c *Client) Group(ctx context.Context, group string, query url.Values) (api.Group, error) {
	path := Path(query, "consumer-groups", group)
	if group == "lagging" { // unescaped, it names another route
		path = strings.Replace(path, "/lagging", "/%6Cagging", 1)
	}
	return call[api.Group](ctx, c, "GET", path, nil)
}

// GroupMembers returns a group's state and its Kafka members.
func (c *Client) GroupMembers(ctx context.Context, group string) (api.GroupMembers, error) {
	return call[api.GroupMembers](ctx, c, "GET", Path(nil, "consumer-groups", group, "members"), nil)
}

// GroupConfigs returns a group's configs. The group need not exist.
func (c *Client) GroupConfigs(ctx context.Context, group string) (api.GroupConfigs, error) {
	return call[api.GroupConfigs](ctx, c, "GET", Path(nil, "consumer-groups", group, "configs"), nil)
}

// AlterGroupConfigs changes the given configs. A nil value restores the default.
func (c *Client) AlterGroupConfigs(ctx context.Context, group string, configs map[string]*string) (api.GroupConfigs, error) {
	return call[api.GroupConfigs](ctx, c, "POST", Path(nil, "consumer-groups", group, "configs"), map[string]any{"configs": configs})
}

// Seek moves a group's committed offsets in a queue.
func (c *Client) Seek(ctx context.Context, group, queue string, r api.SeekRequest) (api.SeekResult, error) {
	return call[api.SeekResult](ctx, c, "POST", Path(nil, "consumer-groups", group, "queues", queue, "seek"), r)
}

// DeleteGroup deletes a group's committed offsets in a queue, or in all queues if queue is empty.
// Parameter: deleteMetadata, force.
func (c *Client) DeleteGroup(ctx context.Context, group, queue string, query url.Values) (api.GroupDeleted, error) {
	segments := []string{"consumer-groups", group}
	if queue != "" {
		segments = append(segments, "queues", queue)
	}
	return call[api.GroupDeleted](ctx, c, "DELETE", Path(query, segments...), nil)
}
