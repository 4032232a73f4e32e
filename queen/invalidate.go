package queen

import "queenmq/queen/internal/catalog"

// syncEpoch drops every cache when the database epoch has changed, because a
// failover or restore may have lost what they hold. Reads call it before they use
// a cache. Writes check the epoch again on their own connection.
func (e *Services) syncEpoch() {
	now := e.db.Incarnation().Epoch
	e.epochMu.Lock()
	defer e.epochMu.Unlock()
	if now == e.epoch {
		return
	}
	if e.epoch != 0 {
		e.log.Warn("the database has crashed, or was restarted, promoted or restored; caches dropped", "epoch", now)
		e.logCache.InvalidateAll()
		e.Catalog.ResetWatermarks()
		e.dedupCache.ForgetAll()
	}
	e.epoch = now
}

// releaseQueue frees the memory of a deleted queue and wakes its waiting readers.
func (e *Services) releaseQueue(q *catalog.Queue) {
	for _, p := range q.CachedPartitions() {
		e.logCache.Invalidate(p.ID)
		e.dedupCache.Forget(p.ID)
		e.waiters.Wake(p.ID)
	}
}

// offsetMoved reports that a group's offset in a partition was set, or its records were released.
func (e *Services) offsetMoved(group string, p *catalog.Partition) {
	e.readySet.OnOffsetMoved(group, p)
	e.blocks.Touch(p)
}

// jobChanged reports that a job was canceled or made due.
func (e *Services) jobChanged(group string, p *catalog.Partition) {
	e.offsetMoved(group, p)
	e.readySet.OnSettled(group)
}

// groupResumed reports that a group may get messages again.
func (e *Services) groupResumed(group string) {
	e.RecordLocks.InvalidateGroup(group)
	e.readySet.Rescan(group)
}

// written reports a write that this broker has committed, to its own pops and to the other brokers.
func (e *Services) written(p *catalog.Partition) {
	e.waiters.Mark(p.ID) // the writer may acknowledge before it wakes the readers
	e.Reader.Announce(p)
	e.hints.Written(p.Queue.ID, p.ID)
}

// writtenUncached is written for a partition that is not in memory. This broker's readers poll it like the others'.
func (e *Services) writtenUncached(queue, partition int64) {
	e.Reader.Hint(queue, []int64{partition})
	e.hints.Written(queue, partition)
}

// purged reports that a request has raised a partition's log start.
func (e *Services) purged(p *catalog.Partition) {
	e.blocks.Touch(p)
	e.waiters.Mark(p.ID)
	e.hints.Written(p.Queue.ID, p.ID)
}
