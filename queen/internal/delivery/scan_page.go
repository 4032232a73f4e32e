package delivery

import (
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/model"
	"queenmq/store"
)

// setPage is one set's part of a call of scan.
type setPage struct {
	set       *popSet
	continued *partialScan // nil if the scan starts with this page
	start     scanStart
	rest      []queueScan
	positions map[int64]store.FeedPosition
	checked   int // partitions and queues
}

// queuePage is one selection of a query.
type queuePage struct {
	*setPage
	queueScan
}

// scan adds the next page of each set's claimable partitions to the ready set, and returns its estimated
// cost. A scan's first page also subscribes the group where needed.
func (svc *Service) scan(ctx context.Context, sets []*popSet) (cost time.Duration, err error) {
	began := time.Now()
	pages, err := svc.startPages(ctx, sets)
	if err != nil {
		return 0, err
	}
	var queries []queuePage
	for _, page := range pages {
		for _, qs := range svc.readySet.skipHeld(page) {
			// Claiming a single named partition costs no more than asking about it first.
			if p := qs.queue.StablePartition(page.set.key.partition); p != nil && len(sets) == 1 {
				svc.readySet.add(page.set, p)
			} else {
				queries = append(queries, queuePage{page, qs})
			}
		}
		page.rest = nil
	}
	for query := range slices.Chunk(queries, scanSetsMax) {
		if err := svc.readPages(ctx, query); err != nil {
			return 0, err
		}
	}
	checked := len(sets)
	for _, page := range pages {
		checked += page.checked
	}
	cost = dbcall.EstimateWork(time.Since(began), checked)
	for _, page := range pages {
		svc.readySet.recordPage(page, began, cost)
	}
	return cost, nil
}

// startPages returns where each set's scan continues, or starts a new one.
func (svc *Service) startPages(ctx context.Context, sets []*popSet) (pages []*setPage, err error) {
	start := scanStart{at: time.Now(), catalogVersion: svc.catalog.SeenVersion.Load()}
	var starting []*popSet
	svc.readySet.mu.Lock()
	for _, s := range sets {
		page := &setPage{set: s, continued: s.partial, start: start, positions: map[int64]store.FeedPosition{}}
		if s.partial != nil {
			page.start, page.rest = s.partial.start, s.partial.rest
		} else {
			page.start.drops, starting = s.drops, append(starting, s)
		}
		pages = append(pages, page)
	}
	svc.readySet.mu.Unlock()
	if starting == nil {
		return pages, nil
	}
	sole, err := svc.brokers.SoleBroker(ctx) // read first, so the scan sees all earlier writes
	if err != nil {
		return nil, err
	}
	if err := svc.prepareSets(ctx, starting); err != nil {
		return nil, err
	}
	for _, page := range pages {
		if page.continued == nil {
			page.start.sole = sole
			for _, q := range svc.readySet.queuesOf(page.set) {
				page.rest = append(page.rest, queueScan{queue: q})
			}
		}
	}
	return pages, nil
}

// readPages runs one query.
func (svc *Service) readPages(ctx context.Context, query []queuePage) error {
	selections, cursors := make([]store.Selection, len(query)), make([]store.ScanCursor, len(query))
	for i, q := range query {
		selections[i], cursors[i] = store.Selection{Queue: q.queue.ID, Partition: q.set.key.partition, Group: q.set.key.group}, q.cursor
	}
	ctx, cancel := context.WithTimeout(ctx, svc.cfg.CallTimeout)
	defer cancel()
	requested := time.Now()
	results, err := svc.db.ScanUnfinished(ctx, selections, cursors, min(scanRowsMax/len(query), svc.readySet.scanPageMax), scanHorizon)
	if err != nil {
		return dbcall.Wrap("scan for messages", err)
	}
	for i, result := range results {
		q := query[i]
		parts := make([]*catalog.Partition, len(result.Unfinished))
		for n, u := range result.Unfinished {
			parts[n], err = svc.catalog.Adopt(ctx, q.queue, u.PartitionRow)
			if errors.Is(err, model.ErrUnknownQueue) {
				break
			}
			if err != nil {
				return err
			}
		}
		svc.readySet.addFound(q.set, parts, result.Unfinished, requested)
		q.checked += 1 + result.Checked
		if result.More {
			q.rest = append(q.rest, queueScan{q.queue, result.Next})
		} else {
			q.positions[q.queue.ID] = result.Next.Position()
		}
	}
	return nil
}

// addFound marks the partitions of a page ready or defers them. It skips nil entries of parts.
func (rs *ReadySet) addFound(s *popSet, parts []*catalog.Partition, found []store.UnfinishedPartition, requested time.Time) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for i, p := range parts {
		switch {
		case p == nil:
		case found[i].In > 0:
			rs.laterLocked(s, p, found[i].In, requested)
			s.raiseEnd(p.ID, found[i].NextOffset)
		default:
			rs.markReadyBelow(s, p, math.MaxInt)
		}
	}
}

// recordPage stores a scan's progress, unless a concurrent call has or the scan must start again.
func (rs *ReadySet) recordPage(page *setPage, began time.Time, cost time.Duration) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	s := page.set
	s.pagedAt = began
	if s.partial != page.continued || s.rescanAt.After(page.start.at) {
		return
	}
	if page.continued == nil {
		s.positions = page.positions
	} else {
		cost += page.continued.cost
		maps.Copy(s.positions, page.positions)
	}
	if page.rest != nil {
		s.partial = &partialScan{page.start, cost, page.rest}
		return
	}
	s.partial, s.scanCost = nil, cost
	if page.start.at.After(s.scanned.at) {
		s.scanned = page.start
	}
	if s.key.partition == "" {
		rs.releaseUnseen(s, page.start.at)
	}
}

// releaseUnseen ends the deferrals that a complete scan has not confirmed. Those partitions were finished
// through another broker, or wait beyond scanHorizon. The caller holds the lock.
func (rs *ReadySet) releaseUnseen(s *popSet, scanBegan time.Time) {
	for id, d := range s.deferred {
		switch {
		case !d.seenAt.Before(scanBegan):
		case d.written:
			rs.markReady(s, d.p)
		default:
			rs.release(s, id)
		}
	}
}
