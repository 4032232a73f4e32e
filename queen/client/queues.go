package client

import (
	"cmp"
	"context"
	"net/url"

	"queenmq/queen/api"
)

func queuePath(query url.Values, queue string, below ...string) string {
	return Path(query, append([]string{"resources", "queues", queue}, below...)...)
}

// Queues lists queues by name. Parameters: search, limit, offset.
func (c *Client) Queues(ctx context.Context, query url.Values) (api.QueueList, error) {
	return call[api.QueueList](ctx, c, "GET", Path(query, "resources", "queues"), nil)
}

// Queue describes a queue or topic.
func (c *Client) Queue(ctx context.Context, queue string) (api.Queue, error) {
	return call[api.Queue](ctx, c, "GET", queuePath(nil, queue), nil)
}

// Configure creates a queue, or changes the options that the request names.
func (c *Client) Configure(ctx context.Context, r api.ConfigureRequest) (api.QueueConfigured, error) {
	r.Mode = cmp.Or(r.Mode, "merge")
	return call[api.QueueConfigured](ctx, c, "POST", Path(nil, "configure"), r)
}

// Inbound counts the timers and outbox rows of a queue.
func (c *Client) Inbound(ctx context.Context, queue string) (api.Inbound, error) {
	return call[api.Inbound](ctx, c, "GET", queuePath(nil, queue, "inbound"), nil)
}

// DeleteQueue deletes a queue or topic with its messages, timers and outbox rows.
func (c *Client) DeleteQueue(ctx context.Context, queue string) (api.QueueDeleted, error) {
	return call[api.QueueDeleted](ctx, c, "DELETE", queuePath(nil, queue), nil)
}

// CreateTopic creates a Kafka topic.
func (c *Client) CreateTopic(ctx context.Context, topic string, r api.TopicRequest) (api.Queue, error) {
	return call[api.Queue](ctx, c, "POST", queuePath(nil, topic), r)
}

// GrowTopic raises a topic's partition count to total.
func (c *Client) GrowTopic(ctx context.Context, topic string, total int) (api.Queue, error) {
	return call[api.Queue](ctx, c, "POST", queuePath(nil, topic, "partitions"), map[string]int{"total": total})
}

// TopicConfigs returns a topic's configs.
func (c *Client) TopicConfigs(ctx context.Context, topic string) (api.TopicConfigs, error) {
	return call[api.TopicConfigs](ctx, c, "GET", queuePath(nil, topic, "configs"), nil)
}

// AlterTopicConfigs changes the given configs. A nil value restores the default.
func (c *Client) AlterTopicConfigs(ctx context.Context, topic string, configs map[string]*string) (api.TopicConfigs, error) {
	return call[api.TopicConfigs](ctx, c, "POST", queuePath(nil, topic, "configs"), map[string]any{"configs": configs})
}

// PreviewTopicConfigs is the dry run of [Client.AlterTopicConfigs].
func (c *Client) PreviewTopicConfigs(ctx context.Context, topic string, configs map[string]*string) (api.TopicConfigs, error) {
	return call[api.TopicConfigs](ctx, c, "POST", queuePath(nil, topic, "configs"), map[string]any{"configs": configs, "dryRun": true})
}

// Partitions returns a page of a queue's partitions. Parameters: fromPartition, limit.
func (c *Client) Partitions(ctx context.Context, queue string, query url.Values) (api.PartitionPage, error) {
	return call[api.PartitionPage](ctx, c, "GET", queuePath(query, queue, "partitions"), nil)
}

// Offsets is like Partitions, and adds the first offset at or after a time. Parameters: at
// (required), fromPartition, limit.
func (c *Client) Offsets(ctx context.Context, queue string, query url.Values) (api.PartitionPage, error) {
	return call[api.PartitionPage](ctx, c, "GET", queuePath(query, queue, "offsets"), nil)
}

// Depth counts unconsumed messages in a page of partitions. Parameters: group, fromPartition, limit.
func (c *Client) Depth(ctx context.Context, queue string, query url.Values) (api.Depth, error) {
	return call[api.Depth](ctx, c, "GET", queuePath(query, queue, "depth"), nil)
}

// Purge deletes messages in a page of partitions.
func (c *Client) Purge(ctx context.Context, queue string, r api.PurgeRequest) (api.PartitionPage, error) {
	return call[api.PartitionPage](ctx, c, "POST", queuePath(nil, queue, "purge"), r)
}
