package kafkatxn

import (
	"cmp"
	"context"
	"slices"
	"time"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/model"
	"queenmq/store"
)

// pageRows is the number of transactional ids that one query handles.
const pageRows = 1000

// Info describes a transactional id and its latest transaction.
type Info struct {
	TxnProducer
	State      store.TxnState
	Timeout    time.Duration
	StartedAt  time.Time            // zero if the producer has begun no transaction
	Age        time.Duration        // since StartedAt, by the database's clock
	Partitions []model.PartitionRef // of the open transaction, by name and number; not set in lists
}

func infoOf(row store.TxnRow) Info {
	info := Info{
		TxnProducer: TxnProducer{row.ID, model.ProducerID(row.Producer)},
		State:       row.State, Timeout: row.Timeout, StartedAt: row.StartedAt, Age: row.Age,
	}
	for _, p := range row.Partitions {
		info.Partitions = append(info.Partitions, model.PartitionRef{Queue: model.QueueRef{Name: p.Queue, TopicID: p.Topic}, Number: p.Number})
	}
	slices.SortFunc(info.Partitions, func(a, b model.PartitionRef) int {
		return cmp.Or(cmp.Compare(a.Queue.Name, b.Queue.Name), cmp.Compare(a.Number, b.Number))
	})
	return info
}

// Describe returns a transactional id, or ErrUnknownTransactionalID.
func (svc *Service) Describe(ctx context.Context, id string) (Info, error) {
	if err := model.ValidateTransactionalID(id); err != nil {
		return Info{}, err
	}
	row, err := svc.find(ctx, id)
	return infoOf(row), err
}

// List calls f for each transactional id of the cluster, in order, until f returns false.
func (svc *Service) List(ctx context.Context, f func(Info) bool) error {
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
