package queen

import "queenmq/queen/internal/catalog"

// syncEpoch drops every cache when the database epoch has changed, because a
// failover or restore may have lost what they hold. Reads call it before they use
// a cache. Writes check the epoch again on their own connection.
func (e *Engine) syncEpoch() {
	now := e.db.Incarnation().Epoch
	e.epochMu.Lock()
	defer e.epochMu.Unlock()
	if now == e.epoch {
		return
	}
	if e.epoch != 0 {
		e.log.Warn("the database was restarted, promoted or restored; caches dropped", "epoch", now)
		e.logCache.InvalidateAll()
		e.catalog.ResetWatermarks()
		e.dedupCache.ForgetAll()
	}
	e.epoch = now
}

// releaseQueue frees the memory of a deleted queue and wakes its waiting readers.
func (e *Engine) releaseQueue(q *catalog.Queue) {
	for _, p := range q.CachedPartitions() {
		e.logCache.Invalidate(p.ID)
		e.dedupCache.Forget(p.ID)
		e.waiters.Wake(p.ID)
	}
}
