package jobs

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/google/uuid"

	"queenmq/dedup"
	"queenmq/queen/internal/task"
	"queenmq/store"
)

// resultRows limits the results of one commit. Each may have 64 KiB.
const resultRows = 1000

// purgeResults deletes the results that their queues no longer keep. It also names those that the sweep has missed, as
// while a broker of the previous release ran it.
func (svc *Receipts) purgeResults(ctx context.Context) error {
	if !svc.cfg.Active() {
		return nil
	}
	for from := int64(0); ; {
		next, err := call(ctx, svc, func(ctx context.Context) (int64, error) {
			return svc.cfg.DB.PurgeResults(ctx, from, resultRows)
		})
		if err != nil {
			return task.BackOff(err)
		}
		from = next
		if from == 0 || !svc.cfg.Active() {
			return svc.nameResults(ctx)
		}
	}
}

// nameResults adds their jobs' ids to the results from SQL, so that they can be found once their messages are gone.
// It continues past a partition that cannot be read.
func (svc *Receipts) nameResults(ctx context.Context) (failed error) {
	for from := (time.Time{}); ; {
		rows, err := call(ctx, svc, func(ctx context.Context) ([]store.UnnamedResult, error) {
			return svc.cfg.DB.UnnamedResults(ctx, from, resultRows)
		})
		if err != nil {
			return err
		}
		offsets := map[store.ShareKey][]int64{}
		for _, r := range rows {
			offsets[r.ShareKey] = append(offsets[r.ShareKey], r.Offset)
		}
		for k, list := range offsets {
			slices.Sort(list)
			err := svc.nameResultsAt(ctx, k, slices.Compact(list))
			failed = cmp.Or(failed, err)
		}
		if len(rows) < resultRows || !rows[resultRows-1].StoredAt.After(from) {
			return failed
		}
		from = rows[resultRows-1].StoredAt
	}
}

func (svc *Receipts) nameResultsAt(ctx context.Context, k store.ShareKey, offsets []int64) error {
	ctx, cancel := context.WithTimeout(ctx, svc.cfg.CallTimeout)
	defer cancel()
	ids, err := svc.cfg.Jobs.IDsAt(ctx, k, offsets)
	if err != nil {
		return err
	}
	hashes := make([]uuid.UUID, len(ids))
	for i, id := range ids {
		if len(id) > 0 {
			hashes[i] = uuid.UUID(dedup.Of(id))
		}
	}
	return svc.cfg.DB.NameResults(ctx, k, offsets, hashes)
}
