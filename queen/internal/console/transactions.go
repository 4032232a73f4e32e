package console

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"queenmq/queen/access"
	"queenmq/queen/queentype"
	"queenmq/store"
)

type transactionRow struct {
	queentype.TxnInfo
	Topics map[string][]int32
}

// listTransactions shows the open Kafka transactions, oldest first.
func (c *Console) listTransactions(r *request) error {
	var open []transactionRow
	if err := c.engine.ListTxns(r.ctx, func(t queentype.TxnInfo) bool {
		if t.State == store.TxnOngoing && r.searched(t.TransactionalID) && r.caller.Checker().Allowed(access.Describe, access.TransactionalID(t.TransactionalID)) {
			open = append(open, transactionRow{t, map[string][]int32{}})
		}
		return true
	}); err != nil {
		return err
	}
	slices.SortStableFunc(open, func(a, b transactionRow) int { return cmp.Compare(b.Age, a.Age) })
	shown := paginate(r, "page", open)
	for _, row := range shown.Rows {
		t, err := c.engine.DescribeTxn(r.ctx, row.TransactionalID)
		if err != nil {
			return err
		}
		for _, p := range t.Partitions {
			if r.seesTopic(p.Queue.Name) {
				row.Topics[p.Queue.Name] = append(row.Topics[p.Queue.Name], p.Number)
			}
		}
	}
	return r.render("transactions", fields{"Transactions": shown})
}

var errTransactionEnded = &statusError{http.StatusConflict, "this transaction has already ended"}

func (c *Console) abortTransaction(r *request) error {
	id := r.Get("id")
	if ok, err := r.confirmed(confirmation{
		Title: "Abort the transaction of " + id + "?", Button: "Abort transaction", Decline: "Leave it open", Back: link("/transactions"),
		Text: "Its messages and offsets are discarded in all partitions, and its producer gets an error.",
	}); !ok {
		return err
	}
	t, err := c.engine.DescribeTxn(r.ctx, id)
	if err != nil {
		return err
	}
	// The producer may have begun another transaction since the list was shown.
	if t.State != store.TxnOngoing || len(t.Partitions) == 0 || fmt.Sprint(t.StartedAt.UnixMicro()) != r.Get("started") {
		return errTransactionEnded
	}
	switch err := c.engine.AbortTxn(r.ctx, t.Producer, t.Partitions[0]); {
	case errors.Is(err, queentype.ErrInvalidTxnState), errors.Is(err, queentype.ErrProducerFenced):
		return errTransactionEnded
	case err != nil:
		return err
	}
	return r.done(link("/transactions"), "Aborted the transaction of %s.", id)
}
