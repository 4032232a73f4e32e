// This file exposes internals to the tests in queen/internal/blackbox. Only tests may use it.

package share

import (
	"context"
	"slices"

	"github.com/google/uuid"
	"github.com/prometheus/client_golang/prometheus"

	"queenmq/queen/queentype"
	"queenmq/store"
)

// Forget drops the unused partitions from memory, as the passing of time would.
func (svc *RecordLocks) Forget() { svc.dropUnused(0) }

// ApplyFast sends calls of one group as the fast path would. A call that it does not serve has no result.
// Half of the single calls wait for their lock, as in a queue with one partition. Most calls expect a rate.
func (svc *RecordLocks) ApplyFast(ctx context.Context, queue int64, ids []uuid.UUID, calls []store.ShareCall, byKey bool) ([]*store.ShareResult, error) {
	results, all := make([]*store.ShareResult, len(calls)), make([]*write, len(calls))
	for i := range calls {
		all[i] = &write{id: ids[i], call: calls[i], plan: planOf(&calls[i], 0)}
		all[i].before.KeyOrder = byKey
	}
	planned := slices.DeleteFunc(slices.Clone(all), func(w *write) bool { return w.plan == nil })
	err := callFast(ctx, svc.db, groupKey{queue, calls[0].Group, calls[0].Kind}, len(ids) == 1 && ids[0][15]%2 == 0, ids[0][14]%4 != 0,
		withoutRepeatedAcks(planned))
	for i, w := range all {
		if w.applied {
			results[i] = &w.result
		}
	}
	return results, err
}

// LimitWaits returns the counter queen_limit_waits_total for a limit.
func (svc *RecordLocks) LimitWaits(limit queentype.Limit) prometheus.Counter {
	return svc.metrics.limitWaits[limit]
}
