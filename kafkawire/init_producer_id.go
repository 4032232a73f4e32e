package kafkawire

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/access"
	"queenmq/queen/queentype"
)

// initProducerID handles InitProducerId (22) v0–5. An idempotent producer gets a new id on
// every call. A transactional producer gets the next epoch of its id, which aborts an open
// transaction. An empty transactional id is invalid, as is a producer id without an epoch.
//
// Where transactions are unavailable, a transactional id gets
// TRANSACTIONAL_ID_AUTHORIZATION_FAILED, the only code that no client retries.
func (c *conn) initProducerID(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.InitProducerIDRequest)
	resp := req.ResponseKind().(*kmsg.InitProducerIDResponse)
	resp.ProducerID, resp.ProducerEpoch = -1, -1
	if (req.ProducerID == -1) != (req.ProducerEpoch == -1) {
		resp.ErrorCode = errcode.InvalidRequest
		return resp, nil
	}
	switch {
	case req.TransactionalID == nil:
	case *req.TransactionalID == "":
		resp.ErrorCode = errcode.InvalidRequest
		return resp, nil
	default:
		p, err := c.initTxnProducer(ctx, r, req)
		resp.ErrorCode = c.fencingCode(r, err, 4)
		if err == nil {
			resp.ProducerID, resp.ProducerEpoch = p.ID, p.Epoch
		}
		return resp, nil
	}
	if !r.checker.AllowedAny(access.Write, access.KindTopic) {
		resp.ErrorCode = codeOf(r.require(access.IdempotentWrite, access.Cluster()))
		if resp.ErrorCode != errcode.None {
			return resp, nil
		}
	}
	p, err := c.srv.engine.NewProducer(ctx)
	if err != nil {
		// Every client retries COORDINATOR_LOAD_IN_PROGRESS here.
		_ = c.logUnexpected(r, err)
		resp.ErrorCode = errcode.CoordinatorLoading
		return resp, nil
	}
	resp.ProducerID, resp.ProducerEpoch = p.ID, p.Epoch
	return resp, nil
}

func (c *conn) initTxnProducer(ctx context.Context, r *request, req *kmsg.InitProducerIDRequest) (queentype.ProducerID, error) {
	if err := r.require(access.Write, access.TransactionalID(*req.TransactionalID)); err != nil {
		return queentype.ProducerID{}, err
	}
	ctx, cancel := withRequestTimeout(ctx, 0)
	defer cancel()
	timeout := time.Duration(req.TransactionTimeoutMillis) * time.Millisecond
	return c.srv.engine.InitTxnProducer(ctx, txnProducer(*req.TransactionalID, req.ProducerID, req.ProducerEpoch), timeout)
}
