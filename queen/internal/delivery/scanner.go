package delivery

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/schedule"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/delay"
)

// Limits and intervals of scans.
const (
	popTick             = 20 * time.Millisecond // resolution of lease and delay expiry
	scanTick            = 5 * popTick           // resolution of scan scheduling
	scanIntervalAlone   = 5 * time.Second       // scan interval of a single broker
	scanIntervalCluster = time.Second           // scan interval when other brokers are live

	scanSetsMax = 500    // selections per query
	scanRowsMax = 20_000 // partitions of all selections in a page
	scanPageMax = 1000   // partitions of one selection in a page
	// A scan may omit a partition that becomes claimable more than scanHorizon from now, because a later scan finds it
	// in time.
	scanHorizon = schedule.ScanIntervalMax + 5*time.Second
)

// scanInterval returns the base scan interval for parked pops.
func (svc *Leases) scanInterval() time.Duration {
	if svc.brokers.Alone() {
		return scanIntervalAlone
	}
	return scanIntervalCluster
}

// Run makes partitions ready when their leases or delays end, scans on behalf of waiting pops and drops idle sets, until
// ctx ends. It sleeps while there are no sets.
func (svc *Leases) Run(ctx context.Context) {
	failed := dbcall.ErrorLogger(svc.log, "scan for messages to pop")
	var next time.Time // earliest start of the next scan
	for {
		select {
		case <-ctx.Done():
			return
		case <-svc.readySet.started:
		}
		ticking, stop := context.WithCancel(ctx)
		var ticker sync.WaitGroup
		ticker.Go(func() { svc.readySet.tick(ticking) })
		for svc.readySet.count.Load() > 0 && delay.Sleep(ctx, scanTick) == nil {
			now := time.Now()
			for _, s := range svc.readySet.awaited(now) {
				svc.watch(s)
			}
			if now.Before(next) {
				continue
			}
			if due := svc.readySet.due(now, svc.scanInterval(), svc.catalog.SeenVersion.Load()); len(due) > 0 {
				cost, err := svc.scan(ctx, due)
				next = time.Now().Add(schedule.ScanPauseFactor * cost)
				if err != nil && ctx.Err() == nil {
					failed(err)
				}
			}
		}
		stop()
		ticker.Wait()
	}
}

// tick reports the time to the scheduler until ctx ends. A slow scan must not delay that, or groups would fall below their rates.
func (rs *ReadySet) tick(ctx context.Context) {
	for delay.Sleep(ctx, popTick) == nil {
		rs.update(rs.scheduler.Tick)
	}
}

// due drops idle sets, and returns those that need the next page of a scan. If there are too many for one
// query, it prefers those that have waited longest.
func (rs *ReadySet) due(now time.Time, every time.Duration, catalogVersion int64) (due []*popSet) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for _, s := range rs.sets {
		if s.pops.Len() == 0 && s.turns.Idle(now) {
			rs.drop(s)
		} else if s.turns.NeedsPage(s.scans.summary(), every, s.scans.complete.catalogVersion != catalogVersion, now) {
			due = append(due, s)
		}
	}
	slices.SortFunc(due, func(a, b *popSet) int { return a.scans.pagedAt.Compare(b.scans.pagedAt) })
	return due[:min(len(due), rs.scanSetsMax)]
}

// Scanning returns the groups that have recently popped from a queue without naming a partition.
func (rs *ReadySet) Scanning() (groups []store.GroupQueue) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for key, s := range rs.sets {
		for _, q := range s.subscriptions.queues {
			if key.partition == "" {
				groups = append(groups, store.GroupQueue{Queue: q.ID, Group: key.group})
			}
		}
	}
	return groups
}

// scanFor reads the next page of a scan in some of a pop's selections. All pops that arrived before a scan began share that
// scan. scanFor tells the scheduler which sets are up to date for the pop: either such a scan is complete, or none is needed.
func (svc *Leases) scanFor(ctx context.Context, sources []*source, arrived time.Time) error {
	soleBroker := sync.OnceValues(func() (store.Registrations, error) { return svc.brokers.SoleBroker(ctx) })
	var stale []*source
	for _, src := range sources {
		known, err := svc.canSkipScan(src.set, soleBroker)
		switch {
		case err != nil:
			return err
		case known:
			src.steps.Scanned()
		default:
			stale = append(stale, src)
		}
	}
	done := func(s *popSet) bool { return svc.readySet.scannedSince(s, arrived) || svc.readySet.hasPage(s, arrived) }
	err := runShared(ctx, setsOf(stale), done, func(sets []*popSet) error {
		_, err := svc.scan(ctx, sets)
		return err
	})
	for _, src := range stale {
		if svc.readySet.scannedSince(src.set, arrived) {
			src.steps.Scanned()
		}
	}
	return err
}

// runShared runs work for the sets that are not done. Pops that need the same set alone take turns, and check done again after
// waiting, so one run can serve them all. Work for several sets waits for no turn, because pops list them in any order.
func runShared(ctx context.Context, sets []*popSet, done func(*popSet) bool, work func([]*popSet) error) error {
	sets = slices.DeleteFunc(sets, done)
	if len(sets) == 1 {
		s := sets[0]
		select {
		case s.scanning <- struct{}{}:
			defer func() { <-s.scanning }()
		case <-ctx.Done():
			return fmt.Errorf("pop: %w", context.Cause(ctx))
		}
		sets = slices.DeleteFunc(sets, done)
	}
	if len(sets) == 0 {
		return nil
	}
	return work(sets)
}

// canSkipScan reports whether a scan can be skipped: the last one is recent and no other
// broker has run since. This check reads only one row.
func (svc *Leases) canSkipScan(s *popSet, soleBroker func() (store.Registrations, error)) (bool, error) {
	svc.readySet.mu.Lock()
	scans := s.scans.summary()
	was, recent := s.scans.complete.sole, s.turns.Complete(scans) && time.Since(scans.Began) < scans.Interval(scanIntervalAlone)
	// A queue's new options may end the wait of a partition.
	recent = recent && (s.turns.Waiting() == 0 || s.scans.complete.ownChanges == svc.catalog.OwnChanges())
	svc.readySet.mu.Unlock()
	if !recent || was == (store.Registrations{}) {
		return false, nil
	}
	now, err := soleBroker()
	return now == was, err
}

// prepareSets resolves the queues of sets and subscribes the groups there.
func (svc *Leases) prepareSets(ctx context.Context, sets []*popSet) error {
	ctx, cancel := context.WithTimeout(ctx, svc.cfg.CallTimeout)
	defer cancel()
	began := time.Now()
	if err := svc.catalog.SyncDeletions(ctx); err != nil {
		return err
	}
	if err := svc.selectQueues(ctx, sets); err != nil {
		return err
	}
	return svc.subscribe(ctx, sets, began)
}

// selectQueues resolves each set's queues by name or by label.
func (svc *Leases) selectQueues(ctx context.Context, sets []*popSet) error {
	var refs []queentype.QueueRef
	var named []*popSet
	var all []queentype.Queue
	for _, s := range sets {
		if s.key.queue != "" {
			refs, named = append(refs, queentype.QueueRef{Name: s.key.queue}), append(named, s)
			continue
		}
		if all == nil {
			var err error
			all, err = svc.catalog.AllQueues(ctx)
			if err != nil {
				return err
			}
		}
		var labelled []queentype.QueueRef
		for _, q := range all {
			if s.key.coversQueue(q) {
				labelled = append(labelled, queentype.QueueRef{Name: q.Name})
			}
		}
		queues, err := svc.catalog.LookUp(ctx, labelled)
		if err != nil {
			return err
		}
		svc.readySet.setQueues(s, queues)
	}
	queues, err := svc.catalog.LookUp(ctx, refs)
	if err != nil {
		return err
	}
	for i, s := range named {
		q := queues[i]
		if q != nil && !s.key.coversQueue(q.Describe()) {
			q = nil
		}
		svc.readySet.setQueues(s, []*catalog.Queue{q})
	}
	return nil
}

// setQueues replaces a set's queues, skipping nil entries.
func (rs *ReadySet) setQueues(s *popSet, queues []*catalog.Queue) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	queues = slices.DeleteFunc(slices.Clone(queues), func(q *catalog.Queue) bool { return q == nil })
	if !slices.Equal(queues, s.subscriptions.queues) {
		s.subscriptions.queues, s.scans.followedAt = queues, time.Time{}
	}
}

// queuesOf returns a set's queues as last resolved.
func (rs *ReadySet) queuesOf(s *popSet) []*catalog.Queue {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	return s.subscriptions.queues
}
