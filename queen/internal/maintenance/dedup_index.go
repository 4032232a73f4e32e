package maintenance

import (
	"context"

	"queenmq/store"
)

// Limits of the expiry of ids that are unique in a whole queue.
const (
	indexRowsMax  = 5000 // ids deleted per call
	indexCallsMax = 20   // such calls per round
	// indexRescanRounds is the number of rounds between rescans for ids that were skipped while locked.
	indexRescanRounds = 60
)

// indexExpiry is the state of that expiry. It belongs to the goroutine of Retention.Task.
type indexExpiry struct {
	cursor store.IndexCursor
	rounds int // that have caught up
}

// expireIndex deletes some expired ids from dedup_index. A backlog must not stop the other retention.
func (svc *Retention) expireIndex(ctx context.Context) (more bool, err error) {
	for calls := 0; calls < indexCallsMax && ctx.Err() == nil; calls++ {
		more, err := svc.db.ExpireIndexedIDs(ctx, &svc.index.cursor, idIndexSecondsMin, indexRowsMax)
		if err != nil {
			return false, err
		}
		if !more {
			svc.index.rounds++
			if svc.index.rounds == indexRescanRounds {
				svc.index = indexExpiry{}
			}
			return false, nil
		}
	}
	return true, nil
}
