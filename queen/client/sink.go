package client

import (
	"context"

	"queenmq/queen/api"
)

// StartSink returns the group with which a sink must write a topic to a table or function, and records that it does.
// It may be repeated. If no group is safe, it fails with a 409 and the code sink_conflict.
//
// It is only for `queen sink`, and any release may change it.
func (c *Client) StartSink(ctx context.Context, start api.SinkStart) (api.SinkStarted, error) {
	return call[api.SinkStarted](ctx, c, "POST", Path(nil, "sinks", "start"), start)
}

// ReportSink replaces the reasons for which a sink's process waits. They are shown for a minute.
//
// It is only for `queen sink`, and any release may change it.
func (c *Client) ReportSink(ctx context.Context, report api.SinkReport) error {
	_, err := call[struct{}](ctx, c, "POST", Path(nil, "sinks", "report"), report)
	return err
}

// SinkOrder returns what a sink must know to apply the records of a row in their order.
//
// It is only for `queen sink`, and any release may change it.
func (c *Client) SinkOrder(ctx context.Context, q api.SinkOrderRequest) (api.SinkOrder, error) {
	return call[api.SinkOrder](ctx, c, "POST", Path(nil, "sinks", "order"), q)
}
