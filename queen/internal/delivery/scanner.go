package delivery

import (
	"context"
	"fmt"
	"slices"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/delay"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// Limits of one scan.
const (
	scanSetsMax = 500 // selections per scan
	// scanPartitionsMax keeps one query well within the statement timeout.
	scanPartitionsMax    = 100_000
	scanRowsMax          = 20_000 // partitions found by one statement
	scanPauseFactor      = 20     // ratio of the pause between scans to their cost
	scanPauseFactorAlone = 100    // the same ratio for a single broker
)

// scanInterval returns the base scan interval for parked pops.
func (svc *Service) scanInterval() time.Duration {
	if svc.brokers.Alone() {
		return scanIntervalAlone
	}
	return scanIntervalCluster
}

// Run expires deferrals, scans for parked pops and drops idle sets until ctx ends. It sleeps
// while there are no sets.
func (svc *Service) Run(ctx context.Context) {
	failed := dbcall.ErrorLogger(svc.log, "scan for messages to pop")
	var lastCheck time.Time // last check for due sets
	var next time.Time      // earliest start of the next scan
	for {
		select {
		case <-ctx.Done():
			return
		case <-svc.readySet.started:
		}
		for svc.readySet.count.Load() > 0 {
			delay.Sleep(ctx, popTick)
			if ctx.Err() != nil {
				return
			}
			now := time.Now()
			svc.readySet.tick(now)
			if now.Sub(lastCheck) < scanTick {
				continue
			}
			lastCheck = now
			due := svc.readySet.due(now, svc.scanInterval(), svc.catalog.SeenVersion.Load())
			if len(due) > 0 && !svc.brokers.Alone() {
				svc.watchSets(due)
			}
			if len(due) > 0 && !now.Before(next) {
				sets := svc.readySet.nextScan(due)
				if err := svc.scan(ctx, sets); err == nil {
					next = time.Now().Add(scanPauseFactor * svc.readySet.scanCost(sets[0]))
				} else if ctx.Err() == nil {
					failed(err)
				}
			}
		}
	}
}

// due drops idle sets and returns the sets whose parked pops need a scan.
func (rs *ReadySet) due(now time.Time, every time.Duration, catalogVersion int64) (due []*popSet) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for _, s := range rs.sets {
		switch {
		case s.pops.Len() == 0:
			if now.Sub(s.usedAt) > popSetIdle {
				rs.drop(s)
			}
		case s.waiting.Len() > 0:
			soon := s.catalogVersion != catalogVersion || s.partial && len(s.ready) == 0
			if pause := now.Sub(s.scannedAt); pause >= s.scanInterval(every) || soon && pause >= s.scanInterval(0) {
				due = append(due, s)
			}
		}
	}
	return due
}

// nextScan picks the due sets that fit in one scan, least recently scanned first.
func (rs *ReadySet) nextScan(due []*popSet) []*popSet {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	slices.SortFunc(due, func(a, b *popSet) int { return a.scannedAt.Compare(b.scannedAt) })
	n := 0
	for i, s := range due {
		n += s.partitions()
		if i > 0 && n > rs.scanPartitionsMax || i == scanSetsMax {
			return due[:i]
		}
	}
	return due
}

// partitions counts the partitions that a scan of the set covers. The caller holds the
// lock.
func (s *popSet) partitions() (n int) {
	for _, q := range s.queues {
		if s.key.partition == "" {
			n += q.Describe().Partitions
		}
	}
	return n
}

// scanInterval returns the set's scan interval: at least every, and longer if its scans are
// costly.
func (s *popSet) scanInterval(every time.Duration) time.Duration {
	factor := time.Duration(scanPauseFactor)
	if s.sole != (store.Registrations{}) {
		factor = scanPauseFactorAlone
	}
	return max(every, factor*s.scanCost)
}

// scanCost returns the estimated cost of the set's last scan.
func (rs *ReadySet) scanCost(s *popSet) time.Duration {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	return s.scanCost
}

// watchSets asks the reader to poll the sets' partitions for writes by other brokers.
func (svc *Service) watchSets(sets []*popSet) {
	now := time.Now()
	for _, s := range sets {
		for _, q := range svc.readySet.queuesOf(s) {
			if s.key.partition == "" {
				for _, p := range q.Partitions() {
					svc.reader.Watches.Add(p, now)
				}
			} else if p := q.PartitionByName(s.key.partition); p != nil {
				svc.reader.Watches.Add(p, now)
			}
		}
	}
}

// scanShared scans for one set. Pops that arrived before a scan started share its result.
func (svc *Service) scanShared(ctx context.Context, s *popSet, arrived time.Time) error {
	if known, err := svc.canSkipScan(ctx, s); known || err != nil {
		return err
	}
	return s.share(ctx, func() bool { return svc.readySet.scannedSince(s, arrived) }, func() error { return svc.scan(ctx, []*popSet{s}) })
}

// share runs work unless it is done. The set's pops take turns, so one run serves all that wait for it.
func (s *popSet) share(ctx context.Context, done func() bool, work func() error) error {
	if done() {
		return nil
	}
	select {
	case s.scanning <- struct{}{}:
		defer func() { <-s.scanning }()
	case <-ctx.Done():
		return fmt.Errorf("pop: %w", context.Cause(ctx))
	}
	if done() {
		return nil
	}
	return work()
}

// canSkipScan reports whether a scan can be skipped: the last one is recent and no other
// broker has run since. This check reads one row, whereas a scan reads every partition.
func (svc *Service) canSkipScan(ctx context.Context, s *popSet) (bool, error) {
	svc.readySet.mu.Lock()
	was, recent := s.sole, !s.partial && time.Since(s.scannedAt) < s.scanInterval(scanIntervalAlone)
	svc.readySet.mu.Unlock()
	if !recent || was == (store.Registrations{}) {
		return false, nil
	}
	now, err := svc.brokers.SoleBroker(ctx)
	return now == was, err
}

// scannedSince reports whether the set's last scan started after t.
func (rs *ReadySet) scannedSince(s *popSet, t time.Time) bool {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	return s.scannedAt.After(t)
}

// scan subscribes the sets' groups where needed and adds their claimable partitions to
// the ready set.
func (svc *Service) scan(ctx context.Context, sets []*popSet) error {
	catalogVersion := svc.catalog.SeenVersion.Load()
	now := time.Now()
	sole, err := svc.brokers.SoleBroker(ctx) // read first, so the scan sees all earlier writes
	if err != nil {
		return err
	}
	if err := svc.prepareSets(ctx, sets); err != nil {
		return err
	}
	b := scanBatch{svc: svc}
	for _, s := range sets {
		for _, q := range svc.readySet.queuesOf(s) {
			// Claiming a single named partition costs no more than asking about it first.
			if p := q.PartitionByName(s.key.partition); p != nil && len(sets) == 1 {
				svc.readySet.add(s, p)
			} else if err := b.add(ctx, s, q); err != nil {
				return err
			}
		}
	}
	if err := b.flush(ctx); err != nil {
		return err
	}
	svc.readySet.mu.Lock()
	defer svc.readySet.mu.Unlock()
	took := dbcall.EstimateWork(time.Since(now), b.scanned+len(sets))
	for _, s := range sets {
		if s.groupDeletedAt.After(now) {
			continue // it needs another scan
		}
		s.scannedAt, s.scanCost, s.catalogVersion = now, took, catalogVersion
		s.sole, s.partial = sole, b.partial
	}
	return nil
}

// prepareSets resolves the queues of sets and subscribes the groups there.
func (svc *Service) prepareSets(ctx context.Context, sets []*popSet) error {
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
func (svc *Service) selectQueues(ctx context.Context, sets []*popSet) error {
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
		queues, err := svc.catalog.Queues(ctx, labelled)
		if err != nil {
			return err
		}
		svc.readySet.setQueues(s, queues)
	}
	queues, err := svc.catalog.Queues(ctx, refs)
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
	s.queues = slices.DeleteFunc(slices.Clone(queues), func(q *catalog.Queue) bool { return q == nil })
}

// queuesOf returns a set's queues as last resolved.
func (rs *ReadySet) queuesOf(s *popSet) []*catalog.Queue {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	return s.queues
}
