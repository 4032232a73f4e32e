package client

import (
	"context"
	"net/url"

	"queenmq/queen/api"
)

// Job returns the state of a job. Parameters: consumerGroup, partition, offset.
func (c *Client) Job(ctx context.Context, queue, id string, query url.Values) (api.Job, error) {
	return call[api.Job](ctx, c, "GET", Path(query, "jobs", queue, id), nil)
}

// Jobs returns a page of retrying, running, held or waiting jobs. Parameters: state, consumerGroup, limit, cursor.
func (c *Client) Jobs(ctx context.Context, queue string, query url.Values) (api.JobList, error) {
	return call[api.JobList](ctx, c, "GET", Path(query, "jobs", queue), nil)
}

// RetryJob makes a job that waits for a retry due now, or replays a dead letter. The parameters are
// those of [Client.Job].
func (c *Client) RetryJob(ctx context.Context, queue, id string, query url.Values) (api.JobChange, error) {
	return call[api.JobChange](ctx, c, "POST", Path(query, "jobs", queue, id, "retry"), nil)
}

// CancelJob makes a group skip a job. The parameters are those of [Client.Job].
func (c *Client) CancelJob(ctx context.Context, queue, id string, query url.Values) (api.JobChange, error) {
	return call[api.JobChange](ctx, c, "POST", Path(query, "jobs", queue, id, "cancel"), nil)
}

// PauseGroup stops the deliveries to a group from a queue. Its leases continue.
func (c *Client) PauseGroup(ctx context.Context, group, queue string) (api.GroupPause, error) {
	return call[api.GroupPause](ctx, c, "POST", Path(nil, "consumer-groups", group, "queues", queue, "pause"), nil)
}

// ResumeGroup ends the pause of a group in a queue.
func (c *Client) ResumeGroup(ctx context.Context, group, queue string) (api.GroupPause, error) {
	return call[api.GroupPause](ctx, c, "POST", Path(nil, "consumer-groups", group, "queues", queue, "resume"), nil)
}
