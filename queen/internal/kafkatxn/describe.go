package kafkatxn

import (
	"cmp"
	"context"
	"slices"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// pageRows is the number of transactional ids that one query handles.
const pageRows = 1000

func infoOf(row store.TxnRow) queentype.TxnInfo {
	info := queentype.TxnInfo{
		TxnProducer: queentype.TxnProducer{TransactionalID: row.ID, Producer: queentype.ProducerID(row.Producer)},
		State:       row.State, Timeout: row.Timeout, StartedAt: row.StartedAt, Age: row.Age,
	}
	for _, p := range row.Partitions {
		info.Partitions = append(info.Partitions, queentype.PartitionRef{Queue: queentype.QueueRef{Name: p.Queue, TopicID: p.Topic}, Number: p.Number})
	}
	slices.SortFunc(info.Partitions, func(a, b queentype.PartitionRef) int {
		return cmp.Or(cmp.Compare(a.Queue.Name, b.Queue.Name), cmp.Compare(a.Number, b.Number))
	})
	return info
}

// DescribeTxn returns a transactional id, or ErrUnknownTransactionalID.
func (svc *TxnCoordinator) DescribeTxn(ctx context.Context, id string) (queentype.TxnInfo, error) {
	if err := queentype.ValidateTransactionalID(id); err != nil {
		return queentype.TxnInfo{}, err
	}
	row, err := svc.find(ctx, id)
	return infoOf(row), err
}

// ListTxns calls f for each transactional id of the cluster, in order, until f returns false.
func (svc *TxnCoordinator) ListTxns(ctx context.Context, f func(queentype.TxnInfo) bool) error {
	for after := ""; ; {
		rows, err := svc.db.ListTxns(ctx, after, pageRows)
		for _, row := range rows {
			after = row.ID
			if !f(infoOf(row)) {
				return nil
			}
		}
		if len(rows) < pageRows {
			return dbcall.Wrap("list transactions", err)
		}
	}
}
