package catalog

import (
	"context"
	"time"

	"queenmq/queen/queentype"
)

// mirroredTrust is how long RequireWritable refuses without asking PostgreSQL again.
const mirroredTrust = 50 * time.Millisecond

// PromotionWait is how long a promotion waits before it returns, so that no broker refuses a later
// write.
const PromotionWait = mirroredTrust + 5*time.Millisecond

// RequireWritable returns ErrMirrored for a mirrored topic. The refusal is final for a client, so
// it is confirmed with PostgreSQL. The append functions refuse the writes that a stale cache allows.
func (c *Catalog) RequireWritable(ctx context.Context, q *Queue) error {
	if !q.Desc.Load().Mirrored {
		return nil
	}
	if at := q.mirroredAt.Load(); at == nil || time.Since(*at) >= mirroredTrust {
		began := time.Now()
		if err := c.Reload(ctx, q); err != nil || !q.Desc.Load().Mirrored {
			return err
		}
		q.mirroredAt.Store(&began)
	}
	return queentype.MirroredError(q.Name())
}
