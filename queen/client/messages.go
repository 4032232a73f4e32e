package client

import (
	"bytes"
	"context"
	"net/url"
	"slices"

	"queenmq/queen/api"
)

// Push stores messages and returns one result for each. An item is a JSON object such as
// {"queue":"orders","transactionId":"a","payload":1}. It is sent unchanged, so consumers get
// exactly the bytes of its payload.
func (c *Client) Push(ctx context.Context, items ...[]byte) ([]api.PushResult, error) {
	body := slices.Concat([]byte(`{"items":[`), bytes.Join(items, []byte(",")), []byte("]}"))
	return decode[[]api.PushResult](c.Do(ctx, "POST", Path(nil, "push"), body))
}

// Pop leases messages from a partition, or from any partition if it is empty. If none are
// available, the batch has no messages. Parameters include consumerGroup, batch, wait and timeout.
func (c *Client) Pop(ctx context.Context, queue, partition string, query url.Values) (api.Batch, error) {
	segments := []string{"pop", "queue", queue}
	if partition != "" {
		segments = append(segments, "partition", partition)
	}
	return call[api.Batch](ctx, c, "GET", Path(query, segments...), nil)
}

// Ack acknowledges popped messages and returns one result for each.
func (c *Client) Ack(ctx context.Context, acks ...api.Ack) ([]api.AckResult, error) {
	return call[[]api.AckResult](ctx, c, "POST", Path(nil, "ack", "batch"), map[string]any{"acknowledgments": append([]api.Ack{}, acks...)})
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
// consumerGroup, from, to, limit, offset.
func (c *Client) DeadLetters(ctx context.Context, query url.Values) (api.DeadLetterList, error) {
	return call[api.DeadLetterList](ctx, c, "GET", Path(query, "dlq"), nil)
}

// ReplayDeadLetters moves dead letters back to their partitions.
func (c *Client) ReplayDeadLetters(ctx context.Context, r api.ReplayRequest) (api.Replay, error) {
	return call[api.Replay](ctx, c, "POST", Path(nil, "dlq", "replay"), r)
}

// DeleteDeadLetters deletes dead letters. Parameters: queue (required), partition, consumerGroup,
// from, to, id.
func (c *Client) DeleteDeadLetters(ctx context.Context, query url.Values) (api.DeadLettersDeleted, error) {
	return call[api.DeadLettersDeleted](ctx, c, "DELETE", Path(query, "dlq"), nil)
}
