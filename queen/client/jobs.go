package client

import (
	"context"
	"maps"
	"net/url"
	"strconv"
	"time"

	"queenmq/queen/api"
	"queenmq/store/delay"
)

// Job returns the state of a job, and its result. Parameters: consumerGroup, partition, offset.
func (c *Client) Job(ctx context.Context, queue, id string, query url.Values) (api.Job, error) {
	return call[api.Job](ctx, c, "GET", Path(query, "jobs", queue, id), nil)
}

// jobWaitMax is the broker's limit for the wait of one request.
const jobWaitMax = 10 * time.Minute

// AwaitJob is [Client.Job], but first waits up to wait until the job is finished or dead. If the time is up, it returns
// the job's current state and no error, so check [api.Job.Ended]. It sends another request if a broker responds early
// because it shuts down, and for a wait of more than 10 minutes.
func (c *Client) AwaitJob(ctx context.Context, queue, id string, query url.Values, wait time.Duration) (api.Job, error) {
	if wait <= 0 {
		return c.Job(ctx, queue, id, query)
	}
	waiting := url.Values{}
	maps.Copy(waiting, query)
	for deadline := time.Now().Add(wait); ; {
		left := min(max(time.Until(deadline), 0), jobWaitMax)
		waiting.Set("wait", strconv.FormatInt((left+time.Millisecond-1).Milliseconds(), 10))
		request, cancel := context.WithTimeout(ctx, left+c.cfg.Timeout)
		job, err := c.Job(request, queue, id, waiting)
		cancel()
		if err != nil || job.Ended() || !time.Now().Before(deadline) {
			return job, err
		}
		if err := delay.Sleep(ctx, backoffMin); err != nil {
			return job, err
		}
	}
}

// Jobs returns a page of retrying, running, held or waiting jobs. Parameters: state, limit, cursor, and those of [FilterQuery].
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
