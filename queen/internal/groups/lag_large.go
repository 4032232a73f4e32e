package groups

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/maintenance"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// A large queue is not counted whole. Its totals come from the stored counts of its blocks, which follow
// changes within seconds unless they are spread over many blocks. The lag of a group that has few
// unfinished partitions is still exact, because its checkpoint names them.
const (
	largeFrom   = 10_001 // partitions
	newestLive  = 1000   // the newest partitions, which change most, are always counted
	backlogMax  = 4000   // the most unfinished partitions of a group whose lag is counted exactly
	backlogsMax = 10_000 // of all such groups in a queue
	// laggingBlocksMax limits the blocks in which the oldest messages of the other groups are searched.
	laggingBlocksMax = 2 * queentype.LagPageMax / store.BlockSize
)

// survey says how to count some queues.
type survey struct {
	queues []queentype.Queue
	spans  []queueSpan                // to be counted
	stored map[int][]store.BlockCount // the other partitions, by the index of their queue
}

func (svc *LagCounter) survey(ctx context.Context, queues []queentype.Queue) (*survey, error) {
	s := &survey{queues: queues, stored: map[int][]store.BlockCount{}}
	for i := range queues {
		q, from := &queues[i], 0
		if q.Partitions >= svc.largeFrom {
			stored, end, err := svc.db.BlockCounts(ctx, q.ID, q.Partitions-newestLive)
			if err != nil {
				return nil, dbcall.Wrap("count messages", err)
			}
			if len(stored) > 0 {
				s.stored[i], s.spans, from = stored, append(s.spans, queueSpan{i, 0, store.BlocksFrom}), end
			}
		}
		s.spans = append(s.spans, queueSpan{i, from, q.Partitions})
	}
	return s, nil
}

// backlogs is what the checkpoints of a queue's groups say.
type backlogs struct {
	groups []store.GroupBacklog
	exact  map[string]bool // the groups, by stored name, that have no lag outside spans
	spans  []queueSpan
}

func (svc *LagCounter) backlogs(ctx context.Context, s *survey, queue int) (b backlogs, err error) {
	b.groups, err = svc.db.GroupBacklogs(ctx, s.queues[queue].ID, backlogMax)
	slices.SortFunc(b.groups, func(x, y store.GroupBacklog) int { return cmp.Compare(len(x.Numbers), len(y.Numbers)) })
	b.exact = map[string]bool{}
	numbers := map[int32]bool{}
	for _, g := range b.groups {
		if g.Numbers != nil && s.stored[queue] != nil && len(numbers) < backlogsMax {
			b.exact[g.Group] = true
			for _, n := range g.Numbers {
				numbers[n] = true
			}
		}
	}
	for n := range numbers {
		b.spans = append(b.spans, queueSpan{queue, int(n), int(n) + 1})
	}
	b.spans = joinSpans(b.spans)
	return b, dbcall.Wrap("count messages", err)
}

// sparseGroups returns the groups of the sparse queues that are counted whole, by queue id. There can be
// thousands of such queues, so none gets a query of its own.
func (svc *LagCounter) sparseGroups(ctx context.Context, s *survey) (map[int64][]store.GroupBacklog, error) {
	var ids []int64
	for i := range s.queues {
		if q := &s.queues[i]; s.stored[i] == nil && catalog.Sparse(q) {
			ids = append(ids, q.ID)
		}
	}
	all := map[int64][]store.GroupBacklog{}
	for chunk := range slices.Chunk(ids, countSpansMax) {
		groups, err := svc.db.SubscribedGroups(ctx, chunk)
		if err != nil {
			return nil, dbcall.Wrap("count messages", err)
		}
		maps.Copy(all, groups)
	}
	return all, nil
}

// correct replaces the figures of a queue that stored counts or deleted partitions have left inexact.
func (svc *LagCounter) correct(ctx context.Context, s *survey, queue int, b backlogs, totals *queentype.QueueTotals, groups []queentype.GroupLag) ([]queentype.GroupLag, error) {
	q := &s.queues[queue]
	var counted spanCounts
	if err := svc.countSpans(ctx, s.queues, b.spans, func(_ int, rows []store.LagSummary) { counted.add(rows) }); err != nil {
		return nil, err
	}
	exactTotals, exact := counted.sum(q.Name)
	for _, known := range b.groups {
		named := func(g queentype.GroupLag) bool { return g.Group == queentype.DisplayGroup(known.Group) }
		at := slices.IndexFunc(groups, named)
		if at < 0 { // the counted spans have no partitions
			at, groups = len(groups), append(groups, queentype.GroupLag{Group: queentype.DisplayGroup(known.Group), Queue: q.Name, Kind: known.Kind})
		}
		if !b.exact[known.Group] {
			continue
		}
		var e queentype.GroupLag
		if i := slices.IndexFunc(exact, named); i >= 0 {
			e = exact[i]
		}
		g := &groups[at]
		g.Behind, g.Pending, g.Leases, g.OldestAt, g.OldestAge = e.Behind, e.Pending, e.Leases, e.OldestAt, e.OldestAge
		if e.CommittedAt.After(g.CommittedAt) {
			g.CommittedAt = e.CommittedAt
		}
	}
	totals.Groups, totals.Partitions = len(groups), q.Partitions-q.FreeNumbers
	if len(groups) > 0 && len(b.exact) == len(groups) {
		totals.Pending = exactTotals.Pending
	}
	for i := range groups {
		g := &groups[i]
		g.Partitions, g.Positions = totals.Partitions, min(g.Positions, totals.Partitions)
		totals.Pending = max(totals.Pending, g.Pending)
	}
	totals.Messages = max(totals.Messages, totals.Pending)
	return groups, nil
}

// laggingSpans returns the spans in which the named groups of each queue have their oldest messages.
func (svc *LagCounter) laggingSpans(ctx context.Context, s *survey, groups map[string][]string) ([]queueSpan, error) {
	byQueue := make([][]queueSpan, len(s.queues))
	for _, span := range s.spans {
		byQueue[span.queue] = append(byQueue[span.queue], span)
	}
	for i := range s.stored {
		b, err := svc.backlogs(ctx, s, i)
		if err != nil {
			return nil, err
		}
		spans := append(byQueue[i], b.spans...)
		if others := slices.DeleteFunc(slices.Clone(groups[s.queues[i].Name]), func(g string) bool { return b.exact[g] }); len(others) > 0 {
			lagging, err := svc.db.LaggingBlocks(ctx, s.queues[i].ID, others, laggingBlocksMax)
			if err != nil {
				return nil, dbcall.Wrap("list lagging groups", err)
			}
			for _, block := range lagging {
				spans = append(spans, queueSpan{i, block.From, block.To})
			}
		}
		byQueue[i] = joinSpans(spans)
	}
	return slices.Concat(byQueue...), nil
}

// VisitBlock is the task that stores the counts of blocks.
func (svc *LagCounter) VisitBlock(ctx context.Context, b store.Block) (o maintenance.BlockOutcome, err error) {
	spans := []store.Span{b.Span}
	usage, err := svc.db.Usage(ctx, spans)
	if err != nil {
		return o, err
	}
	rows, err := svc.db.LagSummaries(ctx, spans)
	if err != nil {
		return o, err
	}
	if len(rows) == 0 { // its partitions have been deleted
		rows = make([]store.LagSummary, 1)
	}
	counts := make([]store.BlockCount, len(rows))
	for i, r := range rows {
		c, u := &counts[i], &usage[0]
		c.LagSummary = r
		if r.Group == nil {
			c.Appended, c.AppendedBytes, c.SizeBytes, c.Deleted = u.Appended, u.AppendedBytes, u.SizeBytes, u.Deleted
		} else {
			c.OffsetSum = u.OffsetSums[*r.Group]
			o.Waiting = o.Waiting || r.Pending > 0 // an ack is not reported
		}
	}
	return o, svc.db.SaveBlockCounts(ctx, b, counts)
}
