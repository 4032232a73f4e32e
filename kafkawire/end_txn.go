package kafkawire

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/queen/access"
	"queenmq/queen/queentype"
)

// endTxn handles EndTxn (26) v0–5. v5 bumps the producer epoch (KIP-890). Unlike in Kafka,
// the markers and offsets are stored before the response is sent.
func (c *conn) endTxn(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.EndTxnRequest)
	resp := req.ResponseKind().(*kmsg.EndTxnResponse)
	resp.ProducerID, resp.ProducerEpoch = -1, -1
	ctx, cancel := withRequestTimeout(ctx, 0)
	defer cancel()
	if err := r.require(access.Write, access.TransactionalID(req.TransactionalID)); err != nil {
		resp.ErrorCode = c.txnCode(r, err)
		return resp, nil
	}
	ended, err := c.srv.engine.EndTxn(ctx, queentype.TxnEnd{
		TxnProducer: txnProducer(req.TransactionalID, req.ProducerID, req.ProducerEpoch),
		Commit:      req.Commit, V2: req.Version >= 5, Serial: c.lastTxn.serialOf(req.ProducerID),
	})
	c.lastTxn.remember(req.ProducerID, ended.Serial)
	resp.ErrorCode = c.fencingCode(r, err, 2)
	if errors.Is(err, queentype.ErrIDDeadlock) {
		resp.ErrorCode = c.deadlockCode(req.Version >= 4)
	}
	if err == nil {
		resp.ProducerID, resp.ProducerEpoch = ended.Producer.ID, ended.Producer.Epoch
	}
	return resp, nil
}
