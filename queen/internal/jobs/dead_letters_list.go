package jobs

import (
	"cmp"
	"context"
	"slices"

	"queenmq/queen/budget"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/record"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// deadLetterBytes limits the pages of a purge or a search for one id. The first message is always returned.
const deadLetterBytes = 32 << 20

// newPage reserves the memory of a response. The dead letters of one id have no next page, so the
// load on the broker must not shorten their list.
func (svc *DeadLetterQueue) newPage(ctx context.Context, q *queentype.DeadQuery) (*budget.Page, error) {
	if q.TransactionID != nil {
		return &budget.Page{Limit: deadLetterBytes}, nil
	}
	return svc.responses.Page(ctx, q.Room)
}

// letterSize returns about the bytes of a dead letter in a response.
func letterSize(l *queentype.DeadLetter) int {
	return budget.RowOverhead + budget.TextSize(l.Reason) + record.EncodedSize(&l.Message)
}

func pageSize(q *queentype.DeadQuery) int {
	if q.Limit <= 0 {
		return queentype.DeadLettersMax
	}
	return min(q.Limit, queentype.DeadLettersMax)
}

// DeadLetters returns a page of dead letters, oldest first, and the total count. Large
// messages may shorten the page.
func (svc *DeadLetterQueue) DeadLetters(ctx context.Context, q queentype.DeadQuery) ([]queentype.DeadLetter, int, error) {
	memory, err := svc.newPage(ctx, &q)
	if err != nil {
		return nil, 0, err
	}
	defer memory.Close()
	letters, total, err := svc.list(ctx, q, memory.Limit)
	for i := range letters {
		memory.Used += letterSize(&letters[i])
		if err := letters[i].LoadErr; err != nil {
			return nil, 0, err
		}
	}
	return letters, total, err
}

// list is DeadLetters, but includes those whose message cannot be read.
func (svc *DeadLetterQueue) list(ctx context.Context, q queentype.DeadQuery, bytesMax int) ([]queentype.DeadLetter, int, error) {
	f, err := svc.deadFilter(ctx, q)
	if err != nil {
		return nil, 0, err
	}
	q.Limit = pageSize(&q)
	if q.TransactionID != nil || q.SkipCount && q.Skip == 0 {
		return svc.listByScan(ctx, q, f, bytesMax)
	}
	rows, total, err := svc.db.DeadLetters(ctx, f, q.Limit, q.Skip)
	if err != nil {
		return nil, 0, dbcall.Wrap("list dead letters", err)
	}
	if q.SkipCount {
		total = -1
	}
	letters, _, err := svc.loadLetters(ctx, &q, rows, bytesMax)
	return letters, total, err
}

// listByScan is list for a query that SQL cannot count, or need not.
func (svc *DeadLetterQueue) listByScan(ctx context.Context, q queentype.DeadQuery, f store.DeadFilter, bytesMax int) (found []queentype.DeadLetter, total int, _ error) {
	left := quota{q.Limit, bytesMax}
	for s := (scan{svc: svc, query: q, filter: f, bytesMax: bytesMax}); !s.done; {
		letters, err := s.next(ctx, q.Limit)
		if err != nil {
			return nil, 0, err
		}
		for _, l := range letters {
			total++
			if total > q.Skip && !left.spent() {
				found, left = append(found, l), quota{left.letters - 1, left.bytes - letterSize(&l)}
			}
		}
		if q.SkipCount && (left.spent() || q.TransactionID == nil && len(found) > 0) {
			break
		}
	}
	if q.SkipCount {
		total = -1
	}
	return found, total, nil
}

// DeadLetterGroups returns the groups that have dead letters in a queue. An empty name is the default group.
func (svc *DeadLetterQueue) DeadLetterGroups(ctx context.Context, queue string) ([]string, error) {
	q, err := svc.catalog.Queue(ctx, queentype.QueueRef{Name: queue})
	if err != nil {
		return nil, err
	}
	groups, err := svc.db.DeadLetterGroups(ctx, q.ID)
	if i := slices.Index(groups, queentype.DefaultGroup); i >= 0 {
		groups[i] = ""
	}
	return groups, dbcall.Wrap("list dead letters", err)
}

// deadFilter resolves a query's names to ids.
func (svc *DeadLetterQueue) deadFilter(ctx context.Context, q queentype.DeadQuery) (store.DeadFilter, error) {
	f := store.DeadFilter{IDs: q.IDs, AfterID: q.AfterID}
	queue, err := svc.catalog.Queue(ctx, queentype.QueueRef{Name: q.Queue})
	if err != nil {
		return f, err
	}
	f.Queue = queue.ID
	f.Filter, err = storeFilter(ctx, svc.catalog, q.Queue, q.Filter)
	if err != nil {
		return f, err
	}
	if q.Group != nil {
		group, err := queentype.StoredHTTPGroup(*q.Group)
		if err != nil {
			return f, err
		}
		f.Group = &group
	}
	f.Among = slices.Clone(q.Among)
	for i, group := range f.Among {
		f.Among[i] = cmp.Or(group, queentype.DefaultGroup)
	}
	return f, nil
}
