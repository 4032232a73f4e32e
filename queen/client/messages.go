package client

import (
	"bytes"
	"context"
	"math"
	"net/url"
	"slices"
	"time"

	"queenmq/queen/api"
)

// Push stores messages and returns one result for each. An item is a JSON object such as
// {"queue":"orders","transactionId":"a","payload":1}. It is sent unchanged, so consumers get
// exactly the bytes of its payload.
//
// If any item fails, Push returns the results together with an [*Error]. The other items are stored.
func (c *Client) Push(ctx context.Context, items ...[]byte) ([]api.PushResult, error) {
	body := slices.Concat([]byte(`{"items":[`), bytes.Join(items, []byte(",")), []byte("]}"))
	results, err := decode[[]api.PushResult](c.Do(ctx, "POST", Path(nil, "push"), body))
	if err != nil {
		results, _ = itemResults(results, err, len(items))
	}
	return results, err
}

// Pop leases messages from a partition, or from any partition if it is empty. If none are
// available, the batch has no messages. Parameters include consumerGroup, batch, wait and timeout.
func (c *Client) Pop(ctx context.Context, queue, partition string, query url.Values) (api.Batch, error) {
	return call[api.Batch](ctx, c, "GET", popPath(queue, partition, query), nil)
}

// AckAndPop is Ack followed by Pop, in one request. The results of the acks are in the batch's
// Acknowledgments. If the pop fails after the acks were attempted, they are in the Items of the
// [*Error].
func (c *Client) AckAndPop(ctx context.Context, queue, partition string, query url.Values, acks ...api.Ack) (api.Batch, error) {
	return call[api.Batch](ctx, c, "POST", popPath(queue, partition, query), ackBody(acks))
}

// PopFirst is AckAndPop from the first of several queues that has messages. The batch names that queue.
func (c *Client) PopFirst(ctx context.Context, queues []api.PopQueue, query url.Values, acks ...api.Ack) (api.Batch, error) {
	body := ackBody(acks)
	body["queues"] = queues
	return call[api.Batch](ctx, c, "POST", Path(query, "pop"), body)
}

func popPath(queue, partition string, query url.Values) string {
	if partition == "" {
		return Path(query, "pop", "queue", queue)
	}
	return Path(query, "pop", "queue", queue, "partition", partition)
}

func ackBody(acks []api.Ack) map[string]any {
	return map[string]any{"acknowledgments": append([]api.Ack{}, acks...)}
}

// ExtendLease makes a lease last for at least d from now, rounded up to whole seconds. A lease that
// has ended is not an error: the response has Success false.
func (c *Client) ExtendLease(ctx context.Context, lease string, d time.Duration) (api.LeaseExtended, error) {
	return call[api.LeaseExtended](ctx, c, "POST", Path(nil, "lease", lease, "extend"), map[string]int64{"seconds": wholeSeconds(d)})
}

func wholeSeconds(d time.Duration) int64 { return int64(math.Ceil(d.Seconds())) }

// Ack acknowledges popped messages and returns one result for each.
func (c *Client) Ack(ctx context.Context, acks ...api.Ack) ([]api.AckResult, error) {
	return call[[]api.AckResult](ctx, c, "POST", Path(nil, "ack", "batch"), ackBody(acks))
}

// Browse returns a page of stored messages without leasing them. Parameters: queue (required),
// partition, consumerGroup, status, from, fromPartition, fromOffset, offset, limit.
func (c *Client) Browse(ctx context.Context, query url.Values) (api.MessagePage, error) {
	return call[api.MessagePage](ctx, c, "GET", Path(query, "messages"), nil)
}

// FindID finds the messages with a transaction id. Parameters: transactionId or
// transactionIdBase64 (required), partition.
func (c *Client) FindID(ctx context.Context, queue string, query url.Values) (api.IDSearch, error) {
	return call[api.IDSearch](ctx, c, "GET", queuePath(query, queue, "ids"), nil)
}

// DeadLetters lists dead letters, oldest first. Parameters: queue (required), partition,
// consumerGroup, error, from, to, limit, offset.
func (c *Client) DeadLetters(ctx context.Context, query url.Values) (api.DeadLetterList, error) {
	return call[api.DeadLetterList](ctx, c, "GET", Path(query, "dlq"), nil)
}

// ReplayDeadLetters returns dead letters to the groups that failed them.
func (c *Client) ReplayDeadLetters(ctx context.Context, r api.ReplayRequest) (api.Replay, error) {
	return call[api.Replay](ctx, c, "POST", Path(nil, "dlq", "replay"), r)
}

// DeleteDeadLetters deletes dead letters. Parameters: queue (required), partition, consumerGroup,
// error, from, to, id, dryRun, cursor.
func (c *Client) DeleteDeadLetters(ctx context.Context, query url.Values) (api.DeadLettersDeleted, error) {
	return call[api.DeadLettersDeleted](ctx, c, "DELETE", Path(query, "dlq"), nil)
}
