package delivery

import (
	"context"
	"strings"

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

// resultErrorMax limits the reason why a job has no result. It is small, because the storage limit does not refuse it.
const resultErrorMax = 500

// addResult adds an ack's result to c, or the reason why it has none. An ack with a receipt adds its job's id, which a result from SQL lacks.
func (c *CursorAcks) addResult(a *queentype.Ack, offset int64) {
	var value []byte
	switch {
	case a.Receipt:
	case a.HasResult():
		value = a.Result
	case a.Status == queentype.AckCompleted && a.Reason != "":
		value = store.EncodeResultError(strings.ToValidUTF8(a.Reason[:min(len(a.Reason), resultErrorMax)], ""))
	default:
		return
	}
	c.Results = append(c.Results, store.JobResult{Offset: offset, ID: uuid.UUID(dedup.Of(a.TransactionID)), Value: value})
}
