package catalog

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
)

// strayForgottenAfter is how long a writer whose keys have strayed is expected to write again. key_disagreements has the same time.
const strayForgottenAfter = 7 * 24 * time.Hour

// checkKeyOrder refuses options that promise order by key in a topic where a key's unfinished messages can be in two partitions.
// It also refuses them if the writers disagree and the options do not say which of them is right.
func (k *KeyPlacer) checkKeyOrder(ctx context.Context, before *queentype.QueueOptions, after *queentype.Queue) error {
	o := &after.Options
	if after.ID == 0 || after.Partitions < 2 || o.Order != queentype.OrderKey || o.KeyHash() == queentype.KeyHashAny ||
		before.Order == o.Order && before.KeyHash() == o.KeyHash() {
		return nil
	}
	if err := k.cfg.Catalog.ReloadNamed(ctx, after.Name); err != nil {
		return err
	}
	q, err := k.cfg.Catalog.QueueUnchecked(ctx, queentype.QueueRef{Name: after.Name})
	if err != nil {
		return err
	}
	r := q.Routing.Load()
	if r.Count < 2 { // after.Fixed does not tell, because a declaration describes a topic as the queue that it asks for
		return nil
	}
	p, err := k.currentPlacement(ctx, q, r)
	if err != nil {
		return err
	}
	now, stated := time.Now(), hashesNamed(o.KeyHash())
	p = p.withStated(stated, now)
	if p.stray.At == 0 {
		return nil
	}
	strayAt := time.Unix(p.stray.At, 0)
	backlog, err := k.cfg.DB.HasBacklog(ctx, q.ID, strayAt.Add(strayRenewedAfter))
	if err != nil {
		return dbcall.Wrap("read the lag", err)
	}
	placed := fmt.Sprintf("%s placed keys by %s and not by %s", p.stray.Writer, cmp.Or(p.stray.Hash, "another rule"), p.stray.Against)
	switch {
	case backlog:
		return fmt.Errorf("%w: order=key cannot hold in topic %q yet: %s, so a key's unfinished messages can be in two partitions. Stop the writers, "+
			"let the groups finish the messages, or purge them if no group will read them, and then set order=key with the keyHash that all writers will use. With keyHash=any, keys are ordered only within each partition",
			queentype.ErrInvalidConfig, after.Name, placed)
	case stated == 0 && now.Sub(strayAt) < strayForgottenAfter:
		return fmt.Errorf("%w: order=key needs one hash of keys in topic %q, but %s. Make all producers use the same hash, and state it together with the order, as in keyHash=%s",
			queentype.ErrInvalidConfig, after.Name, placed, p.hashes.name())
	}
	return nil
}
