package kafkawire

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/access"
	"queenmq/queen/queentype"
)

// describeTransactions handles DescribeTransactions (65) v0 on any broker. A repeated id
// gets INVALID_REQUEST, which limits the size of the response.
func (c *conn) describeTransactions(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.DescribeTransactionsRequest)
	resp := req.ResponseKind().(*kmsg.DescribeTransactionsResponse)
	ctx, cancel := withRequestTimeout(ctx, 0)
	defer cancel()
	seen := make(map[string]bool)
	for _, id := range req.TransactionalIDs {
		state := kmsg.DescribeTransactionsResponseTransactionState{TransactionalID: id}
		err := queentype.ErrInvalidRequest
		if !seen[id] {
			err = c.describeTransaction(ctx, r, &state)
		}
		seen[id] = true
		state.ErrorCode = c.txnCode(r, err)
		if errors.Is(err, queentype.ErrUnknownTransactionalID) {
			state.ErrorCode = errcode.TransactionalIDNotFound
		}
		resp.TransactionStates = append(resp.TransactionStates, state)
	}
	return resp, nil
}

// describeTransaction fills in state, without the topics that the client may not describe.
func (c *conn) describeTransaction(ctx context.Context, r *request, state *kmsg.DescribeTransactionsResponseTransactionState) error {
	if err := r.require(access.Describe, access.TransactionalID(state.TransactionalID)); err != nil {
		return err
	}
	txn, err := c.srv.engine.DescribeTxn(ctx, state.TransactionalID)
	if err != nil {
		return err
	}
	state.State, state.TimeoutMillis = string(txn.State), int32(txn.Timeout.Milliseconds())
	state.ProducerID, state.ProducerEpoch, state.StartTimestamp = txn.Producer.ID, txn.Producer.Epoch, -1
	if !txn.StartedAt.IsZero() {
		state.StartTimestamp = txn.StartedAt.UnixMilli()
	}
	for _, p := range txn.Partitions {
		if r.hides(p.Queue.Name) {
			continue
		}
		if n := len(state.Topics); n == 0 || state.Topics[n-1].Topic != p.Queue.Name {
			state.Topics = append(state.Topics, kmsg.DescribeTransactionsResponseTransactionStateTopic{Topic: p.Queue.Name})
		}
		topic := &state.Topics[len(state.Topics)-1]
		topic.Partitions = append(topic.Partitions, p.Number)
	}
	return nil
}
