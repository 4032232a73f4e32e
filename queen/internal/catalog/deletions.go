package catalog

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/delay"
)

// Once a deletion has been acknowledged, no broker serves the queue from its cache.
// A read uses the cache only if a check for deletions began less than deletionLease
// before it, and the deleting broker waits that long after its commit. Brokers do not
// acknowledge each other, so a paused or dead one delays nobody.
//
// Writes skip the check: their SQL finds the tombstone under the partition lock.
// Group configs have the same guarantee, through CheckedVersion.
const (
	deletionLease = 50 * time.Millisecond
	deletionWait  = deletionLease + deletionLease/10 // clocks may run at different rates

	// After this many failed checks in a row, the database counts as unreachable and the
	// cache is served unchecked until a background check succeeds.
	deletionCheckAttempts = 2
	deletionCheckTimeout  = 2 * time.Second
)

// deletionCheck is how far the catalog has followed deletions.
type deletionCheck struct {
	began    atomic.Pointer[time.Time] // of the last successful check
	failures atomic.Int64              // since then
	checked  atomic.Int64              // its database epoch and catalog version, combined

	running chan struct{} // a semaphore of one, which guards the fields below
	epoch   int32
	version int64
}

// needed reports whether a request that arrived at the given time must wait for a check.
func (d *deletionCheck) needed(arrived time.Time) bool {
	began := d.began.Load()
	return (began == nil || arrived.Sub(*began) >= deletionLease) && !d.suspended()
}

func (d *deletionCheck) suspended() bool { return d.failures.Load() >= deletionCheckAttempts }

// SyncDeletions removes from the cache every queue whose deletion was acknowledged
// before the call. Concurrent callers share one query. It fails only if ctx ends.
func (c *Catalog) SyncDeletions(ctx context.Context) error {
	d := &c.deletions
	for arrived := time.Now(); d.needed(arrived); {
		if ctx.Err() != nil {
			return fmt.Errorf("%w: check for deleted queues: %w", queentype.ErrUnavailable, context.Cause(ctx))
		}
		select {
		case d.running <- struct{}{}:
			if d.needed(arrived) {
				call, cancel := context.WithTimeout(ctx, deletionCheckTimeout)
				err := c.checkDeletions(call)
				if err != nil && ctx.Err() == nil {
					d.failures.Add(1)
				}
				cancel()
			}
			<-d.running
		case <-ctx.Done():
		}
	}
	return nil
}

// CheckedVersion returns a value that reflects every change of the catalog version for which
// AwaitChecks has returned at any broker. Compare it for equality only. It fails only if ctx ends.
func (c *Catalog) CheckedVersion(ctx context.Context) (int64, error) {
	err := c.SyncDeletions(ctx)
	return c.deletions.checked.Load(), err
}

// AwaitChecks follows a committed change. It returns once no other broker trusts an earlier check.
func (adm *Admin) AwaitChecks(ctx context.Context) {
	if sole, err := adm.brokers.SoleBroker(ctx); err != nil || sole == (store.Registrations{}) {
		delay.Sleep(context.WithoutCancel(ctx), deletionWait)
	}
}

// ResumeDeletionChecks retries the check after an outage, on behalf of all requests.
func (c *Catalog) ResumeDeletionChecks(ctx context.Context) error {
	if !c.deletions.suspended() {
		return nil
	}
	c.deletions.running <- struct{}{}
	defer func() { <-c.deletions.running }()
	return c.checkDeletions(ctx)
}

// checkDeletions runs one check. The caller holds deletions.running.
func (c *Catalog) checkDeletions(ctx context.Context) error {
	d, began := &c.deletions, time.Now()
	found, err := c.db.DeletedQueues(ctx, d.version)
	if err != nil {
		return dbcall.Wrap("list deleted queues", err)
	}
	if found.Swept || found.Epoch != d.epoch {
		if err := c.removeMissing(ctx); err != nil {
			return err
		}
	} else if len(found.TopicIDs) > 0 {
		c.remove(found.TopicIDs...)
	}
	d.epoch, d.version = found.Epoch, found.Version
	d.checked.Store(int64(found.Epoch)<<40 ^ found.Version)
	d.began.Store(&began)
	d.failures.Store(0)
	return nil
}

// removeMissing removes the cached queues that the database no longer has.
func (c *Catalog) removeMissing(ctx context.Context) error {
	c.loading.Lock()
	defer c.loading.Unlock()
	ids := c.topics()
	exists := make(map[uuid.UUID]bool, len(ids))
	for batch := range slices.Chunk(ids, lookupBatchSize) {
		rows, err := c.db.Queues(ctx, nil, batch)
		if err != nil {
			return dbcall.Wrap("look up queues", err)
		}
		for _, row := range rows {
			exists[row.TopicID] = true
		}
	}
	c.removeLocked(slices.DeleteFunc(ids, func(id uuid.UUID) bool { return exists[id] })...)
	return nil
}

// remove takes deleted queues out of the cache. It waits for a load in flight, which
// may have read one of them before the deletion and would otherwise put it back.
func (c *Catalog) remove(ids ...uuid.UUID) {
	c.loading.Lock()
	defer c.loading.Unlock()
	c.removeLocked(ids...)
}

// removeLocked is remove for a caller that holds loading.
func (c *Catalog) removeLocked(ids ...uuid.UUID) {
	for _, id := range ids {
		if q := c.Cached(queentype.QueueRef{TopicID: id}); q != nil {
			c.Invalidate(q)
			q.Deleted.Store(true)
			c.OnDeleted(q)
		}
	}
}
