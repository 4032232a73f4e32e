package client

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"queenmq/queen/api"
	"queenmq/store/delay"
)

const (
	// stepAttempts limits how often a bulk action sends one request.
	stepAttempts = 8
	// replayPageMax is the highest limit of a replay request, and the number of failures that a bulk replay lists.
	replayPageMax = 1000
)

// Progress is called between the requests of a bulk action. total is 0 if the caller has passed a cursor. It may be nil.
type Progress func(done, total int)

// RetryJobs makes all matching jobs due now, and replays the dead ones. See "Bulk actions" in the package's documentation.
func (c *Client) RetryJobs(ctx context.Context, r api.JobsRequest, progress Progress) (api.JobsChanged, error) {
	return c.changeJobs(ctx, "retry-jobs", r, progress)
}

// CancelJobs makes the group skip all matching jobs. See "Bulk actions" in the package's documentation.
func (c *Client) CancelJobs(ctx context.Context, r api.JobsRequest, progress Progress) (api.JobsChanged, error) {
	return c.changeJobs(ctx, "cancel-jobs", r, progress)
}

func (c *Client) changeJobs(ctx context.Context, route string, r api.JobsRequest, progress Progress) (sum api.JobsChanged, err error) {
	group := "__QUEUE_MODE__"
	if r.Group != nil {
		group, r.Group = *r.Group, nil
	}
	if group == "" {
		return sum, errors.New("client: the filter's group is empty; leave it nil for the default group")
	}
	path := Path(nil, "consumer-groups", group, "queues", r.Queue, route)
	sum.BulkPosition, err = c.runBulk(ctx, r.DryRun, r.Cursor, progress, func(dryRun bool, cursor string) (int, api.BulkPosition, error) {
		r.DryRun, r.Cursor = dryRun, cursor
		step, err := call[api.JobsChanged](ctx, c, "POST", path, r)
		sum.Changed, sum.Skipped, sum.Capped = sum.Changed+step.Changed, sum.Skipped+step.Skipped, sum.Capped || step.Capped
		sum.Failed, sum.Note, sum.States = sum.Failed+step.Failed, cmp.Or(sum.Note, step.Note), cmp.Or(sum.States, step.States)
		return sum.Changed + sum.Skipped + sum.Failed, step.BulkPosition, err
	})
	return sum, err
}

// ReplayAllDeadLetters replays all matching dead letters, ignoring Limit. The results are the first 1,000 failures, and failed
// counts those that the broker has reported. See "Bulk actions" in the package's documentation.
func (c *Client) ReplayAllDeadLetters(ctx context.Context, r api.ReplayRequest, progress Progress) (sum api.Replay, failed int, err error) {
	r.Limit, sum.Results = new(replayPageMax), []api.ReplayResult{}
	sum.BulkPosition, err = c.runBulk(ctx, r.DryRun, r.Cursor, progress, func(dryRun bool, cursor string) (int, api.BulkPosition, error) {
		r.DryRun, r.Cursor = dryRun, cursor
		step, err := c.ReplayDeadLetters(ctx, r)
		sum.Replayed, sum.Remaining, failed = sum.Replayed+step.Replayed, step.Remaining, failed+len(step.Results)-step.Replayed
		for _, result := range step.Results {
			if !result.Success && len(sum.Results) < replayPageMax {
				sum.Results = append(sum.Results, result)
			}
		}
		return sum.Replayed + failed, step.BulkPosition, err
	})
	sum.Success = failed == 0 && err == nil
	return sum, failed, err
}

// PurgeDeadLetters deletes all matching dead letters. See "Bulk actions" in the package's documentation.
func (c *Client) PurgeDeadLetters(ctx context.Context, r api.DeadLetterPurge, progress Progress) (sum api.DeadLettersDeleted, err error) {
	sum.BulkPosition, err = c.runBulk(ctx, r.DryRun, r.Cursor, progress, func(dryRun bool, cursor string) (int, api.BulkPosition, error) {
		query := FilterQuery(r.Filter)
		query.Set("queue", r.Queue)
		if r.ID != nil {
			query.Set("id", strconv.FormatInt(*r.ID, 10))
		}
		if dryRun {
			query.Set("dryRun", "true")
		} else {
			query.Set("cursor", cursor)
		}
		step, err := c.DeleteDeadLetters(ctx, query)
		sum.Deleted += step.Deleted
		return sum.Deleted, step.BulkPosition, err
	})
	sum.Success = err == nil
	return sum, err
}

// FilterQuery returns a filter as parameters of [Client.Jobs] or [Client.DeadLetters].
func FilterQuery(f api.Filter) url.Values {
	query := url.Values{}
	for name, text := range map[string]*string{"error": f.Error, "partition": f.Partition, "consumerGroup": f.Group} {
		if text != nil {
			query.Set(name, *text)
		}
	}
	for name, t := range map[string]time.Time{"from": f.From, "to": f.To} {
		if !t.IsZero() {
			query.Set(name, t.UTC().Format(time.RFC3339Nano))
		}
	}
	return query
}

// bulkStep sends one request of a bulk action. done counts all that the action has handled so far.
type bulkStep func(dryRun bool, cursor string) (done int, _ api.BulkPosition, _ error)

// runBulk begins with a dry run, unless it has a cursor. So every request that changes something has a cursor, and is safe to
// repeat. After an error, Next of the result continues the action.
func (c *Client) runBulk(ctx context.Context, dryRun bool, cursor string, progress Progress, step bulkStep) (api.BulkPosition, error) {
	total := 0
	if dryRun || cursor == "" {
		_, start, err := c.repeatStep(ctx, step, true, cursor)
		switch {
		case err != nil || dryRun:
			return start, err
		case start.Matched == nil:
			return api.BulkPosition{}, ErrBadResponse
		}
		total, cursor = *start.Matched, start.Next
	}
	for cursor != "" {
		done, at, err := c.repeatStep(ctx, step, false, cursor)
		if err != nil {
			return api.BulkPosition{Next: cursor}, err
		}
		cursor = at.Next
		if cursor != "" && progress != nil {
			progress(done, total)
		}
	}
	return api.BulkPosition{}, nil
}

// repeatStep waits for a quota, and repeats a change that has failed for a passing reason. A dry run fails at once, since the URL may be wrong.
func (c *Client) repeatStep(ctx context.Context, step bulkStep, dryRun bool, cursor string) (int, api.BulkPosition, error) {
	retries := Brokers{clients: []*Client{c}}
	for failures := 1; ; failures++ {
		done, at, err := step(dryRun, cursor)
		again := hasStatus(err, http.StatusTooManyRequests) || !dryRun && failures < stepAttempts && retries.Retriable(err)
		if !again {
			return done, at, err
		}
		if delay.Sleep(ctx, retries.Pause(failures, err)) != nil {
			return done, at, err
		}
	}
}
