package reader

import (
	"context"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
)

// Sizes queries the size of each partition, in order.
func (rd *Reader) Sizes(ctx context.Context, refs []queentype.PartitionRef) ([]queentype.SizeAnswer, error) {
	out := make([]queentype.SizeAnswer, len(refs))
	ids := make([]int64, 0, len(refs))
	at := make([]int, 0, len(refs))
	resolver := rd.catalog.Resolver(len(refs), func(i int) queentype.QueueRef { return refs[i].Queue })
	for i, r := range refs {
		p, err := resolver.Partition(ctx, r)
		if err != nil {
			out[i].Err = err
			continue
		}
		ids, at = append(ids, p.ID), append(at, i)
	}
	if len(ids) == 0 {
		return out, nil
	}
	sizes, err := rd.db.Sizes(ctx, ids)
	if err != nil {
		return nil, dbcall.Wrap("read sizes", err)
	}
	for k, i := range at {
		out[i].Size = sizes[k]
	}
	return out, nil
}

// activeProducersMax limits the result of Producers.
const activeProducersMax = 10_000

// Producers lists a partition's first 10,000 unexpired idempotent producers, ordered by
// id.
func (rd *Reader) Producers(ctx context.Context, ref queentype.PartitionRef) ([]queentype.ActiveProducer, error) {
	p, err := rd.catalog.Partition(ctx, ref)
	if err != nil {
		return nil, err
	}
	rows, err := rd.db.Producers(ctx, p.ID, queentype.ProducerExpirySeconds, activeProducersMax)
	if err != nil {
		return nil, dbcall.Wrap("list producers", err)
	}
	out := make([]queentype.ActiveProducer, len(rows))
	for i, r := range rows {
		out[i] = queentype.ActiveProducer{
			ProducerID: queentype.ProducerID{ID: r.ID, Epoch: int16(r.Epoch)}, LastSequence: r.LastSequence, LastWrite: r.UpdatedAt,
			TxnOpen: r.TxnOpen, TxnStartOffset: r.TxnStartOffset,
		}
	}
	return out, nil
}
