package delivery

import (
	"context"

	"github.com/google/uuid"

	"queenmq/dedup"
	"queenmq/queen/internal/storagelimit"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// admitResults counts the results of the acks at index for the storage limit. A refusal concerns all those acks, because a
// cumulative one would otherwise complete an earlier job without its result.
func (svc *Leases) admitResults(ctx context.Context, acks []queentype.Ack, index []int) error {
	size := 0
	for _, i := range index {
		if acks[i].HasResult() {
			size += len(acks[i].Result)
		}
	}
	if size == 0 {
		return nil
	}
	return svc.cfg.Storage.Admit(ctx, storagelimit.Results, size, nil)
}

// addResult adds an ack's result to c. An ack with a receipt adds its job's id, which a result from SQL lacks.
func (c *CursorAcks) addResult(a *queentype.Ack, offset int64) {
	if a.Receipt || a.HasResult() {
		r := store.JobResult{Offset: offset, ID: uuid.UUID(dedup.Of(a.TransactionID))}
		if !a.Receipt {
			r.Value = a.Result
		}
		c.Results = append(c.Results, r)
	}
}
