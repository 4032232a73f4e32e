package delivery

import (
	"context"
	"errors"
	"slices"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// setPage is the page that one call of scan reads for one set.
type setPage struct {
	set       *popSet
	continued *partialScan // nil if the scan starts with this page
	start     scanStart
	rest      []queueScan
	positions map[int64]store.FeedPosition
	checked   int  // how many partitions and queues were checked, for the cost estimate
	first     bool // the set has read no page before
	claimable []*catalog.Partition
}

// queuePage is the part of a setPage in one queue. It becomes one store.Selection of a query.
type queuePage struct {
	*setPage
	queueScan
}

// scan adds the next page of each set's claimable partitions to the ready set, and returns its estimated
// cost. A scan's first page also subscribes the group where needed.
func (svc *Leases) scan(ctx context.Context, sets []*popSet) (cost time.Duration, err error) {
	began := time.Now()
	pages, err := svc.startPages(ctx, sets)
	if err != nil {
		return 0, err
	}
	var queries []queuePage
	for _, page := range pages {
		for _, qs := range svc.readySet.queuesToRead(page) {
			// Claiming a single named partition costs no more than asking about it first.
			if p := qs.queue.StablePartition(page.set.key.partition); p != nil && len(sets) == 1 {
				page.claimable = append(page.claimable, p)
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
		if page.first && len(page.claimable) > 1 {
			page.claimable, err = svc.sortByLastService(ctx, page.set.key.group, page.claimable)
			if err != nil {
				return 0, err
			}
		}
	}
	cost = dbcall.EstimateWork(time.Since(began), checked)
	for _, page := range pages {
		svc.readySet.endPage(page, began, cost)
	}
	return cost, nil
}

// startPages returns where each set's scan continues, or starts a new one.
func (svc *Leases) startPages(ctx context.Context, sets []*popSet) (pages []*setPage, err error) {
	start := scanStart{at: time.Now(), catalogVersion: svc.catalog.SeenVersion.Load(), ownChanges: svc.catalog.OwnChanges()}
	var starting []*popSet
	svc.readySet.mu.Lock()
	for _, s := range sets {
		page := &setPage{set: s, continued: s.scans.partial, start: start, positions: map[int64]store.FeedPosition{}, first: s.scans.pagedAt.IsZero()}
		if page.continued != nil {
			page.start, page.rest = page.continued.start, page.continued.rest
		} else {
			page.start.drops, starting = s.turns.Drops(), append(starting, s)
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

// readPages reads a page for each element of query with one SQL call, and records where each scan continues.
func (svc *Leases) readPages(ctx context.Context, query []queuePage) error {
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
			if errors.Is(err, queentype.ErrUnknownQueue) {
				break
			}
			if err != nil {
				return err
			}
		}
		svc.readySet.addFound(q.setPage, parts, result.Unfinished, requested)
		q.checked += 1 + result.Checked
		if result.More {
			q.rest = append(q.rest, queueScan{q.queue, result.Next})
		} else {
			q.positions[q.queue.ID] = result.Next.Position()
		}
	}
	return nil
}

// addFound records the partitions that a query has found. It adds the claimable ones to the page, and tells the
// scheduler when the others are due. requested is when the query began. It skips nil entries of parts.
func (rs *ReadySet) addFound(page *setPage, parts []*catalog.Partition, found []store.UnfinishedPartition, requested time.Time) {
	rs.update(func(now time.Time) {
		for i, p := range parts {
			switch {
			case p == nil:
			case found[i].In > 0:
				page.set.turns.FoundLater(p, found[i].In, found[i].NextOffset, requested, now)
			default:
				page.claimable = append(page.claimable, p)
			}
		}
	})
}

// endPage makes a page's claimable partitions ready, and stores the scan's progress.
func (rs *ReadySet) endPage(page *setPage, began time.Time, cost time.Duration) {
	rs.update(func(now time.Time) {
		s := page.set
		for _, p := range page.claimable {
			s.turns.Found(p, began, now)
		}
		s.turns.Paged()
		complete := s.scans.record(page, began, cost)
		if complete {
			s.turns.ScanEnded(page.start.at, now)
		}
	})
}
