package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"

	"queenmq/queen/api"
)

// MirrorStatus lists the topics and groups that are or were mirrored.
func (c *Client) MirrorStatus(ctx context.Context) (api.MirrorStatus, error) {
	return call[api.MirrorStatus](ctx, c, "GET", Path(nil, "mirror"), nil)
}

// MirrorTopic returns a topic that is or was mirrored. Any other topic is a 404.
func (c *Client) MirrorTopic(ctx context.Context, topic string) (api.MirrorTopicState, error) {
	return call[api.MirrorTopicState](ctx, c, "GET", Path(nil, "mirror", "topics", topic), nil)
}

// SyncMirrorTopic creates or updates a mirrored topic. A topic with other data or another source
// is a 409 with the code mirror_conflict.
func (c *Client) SyncMirrorTopic(ctx context.Context, topic string, spec api.MirrorSpec) (api.MirrorTopicState, error) {
	return call[api.MirrorTopicState](ctx, c, "POST", Path(nil, "mirror", "topics", topic), spec)
}

// PromoteMirrorTopic makes a mirrored topic writable. It may be repeated.
func (c *Client) PromoteMirrorTopic(ctx context.Context, topic string, p api.MirrorPromotion) (api.MirrorTopicState, error) {
	return call[api.MirrorTopicState](ctx, c, "POST", Path(nil, "mirror", "topics", topic, "promote"), p)
}

// MirrorImport stores record batches at their source offsets, and returns one result per item.
// After any error it is safe to send the same items again.
func (c *Client) MirrorImport(ctx context.Context, items []api.MirrorImport) ([]api.MirrorImported, error) {
	items, size := slices.Clone(items), 1
	for i := range items {
		items[i].Bytes = len(items[i].Batches)
		size += items[i].Bytes
	}
	body, err := json.Marshal(map[string]any{"items": items})
	if err != nil {
		return nil, fmt.Errorf("client: encode the request: %w", err)
	}
	body = append(slices.Grow(body, size), '\n')
	for i := range items {
		body = append(body, items[i].Batches...)
	}
	got, err := decode[struct{ Results []api.MirrorImported }](c.send(ctx, "POST", Path(nil, "mirror", "import"), "application/octet-stream", body))
	if err == nil && len(got.Results) != len(items) {
		return nil, fmt.Errorf("%w: %d results for %d items", ErrBadResponse, len(got.Results), len(items))
	}
	return got.Results, err
}

// ReportMirror records the progress of topics, for MirrorStatus, the console and the metrics.
func (c *Client) ReportMirror(ctx context.Context, reports []api.MirrorReport) error {
	_, err := call[struct{}](ctx, c, "POST", Path(nil, "mirror", "report"), map[string]any{"topics": append([]api.MirrorReport{}, reports...)})
	return err
}

// MirrorBatches reads a partition of a topic that is still mirrored.
func (c *Client) MirrorBatches(ctx context.Context, topic string, partition int32, offset int64) (api.MirrorBatches, error) {
	query := url.Values{"partition": {fmt.Sprint(partition)}, "offset": {fmt.Sprint(offset)}}
	return call[api.MirrorBatches](ctx, c, "GET", Path(query, "mirror", "topics", topic, "batches"), nil)
}

// CopyMirrorGroup copies the position of a group, in each topic in which it was not used here.
func (c *Client) CopyMirrorGroup(ctx context.Context, offsets api.MirrorOffsets) (api.MirrorGroupCopy, error) {
	return call[api.MirrorGroupCopy](ctx, c, "POST", Path(nil, "mirror", "groups"), offsets)
}

// MirrorTransactions copies up to 10,000 transactional ids, so that their producers can repeat the
// last commit that they made on the source.
func (c *Client) MirrorTransactions(ctx context.Context, list []api.MirrorTransaction) error {
	_, err := call[struct{}](ctx, c, "POST", Path(nil, "mirror", "transactions"), map[string]any{"transactions": append([]api.MirrorTransaction{}, list...)})
	return err
}
