package kafkawire

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/coordinator"
	"queenmq/queen/access"
	"queenmq/queen/queentype"
)

// addOffsetsToTxn handles AddOffsetsToTxn (25) v0–4, which adds a group to a transaction.
func (c *conn) addOffsetsToTxn(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.AddOffsetsToTxnRequest)
	resp := req.ResponseKind().(*kmsg.AddOffsetsToTxnResponse)
	ctx, cancel := withRequestTimeout(ctx, 0)
	defer cancel()
	err := r.require(access.Write, access.TransactionalID(req.TransactionalID))
	if err == nil {
		err = r.require(access.Read, access.Group(req.Group))
	}
	switch {
	case err != nil:
	case !coordinator.ValidGroupID(req.Group):
		err = queentype.ErrInvalidGroup
	default:
		var serial int64
		serial, err = c.srv.engine.AddTxnGroup(ctx, txnProducer(req.TransactionalID, req.ProducerID, req.ProducerEpoch), req.Group)
		c.lastTxn.remember(req.ProducerID, serial)
	}
	resp.ErrorCode = c.fencingCode(r, err, 2)
	return resp, nil
}
