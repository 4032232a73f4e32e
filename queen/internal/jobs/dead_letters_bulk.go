package jobs

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/cluster"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// letterCursor is the range of ids that a replay or purge has yet to visit. A message that fails again gets a
// higher id than the first step has seen, so the range only shrinks.
type letterCursor struct {
	after, last int64
	// The rest is zero without a filter. The times are the first step's, in microseconds.
	from, to int64
	filter   uint32
}

func (c letterCursor) String() string {
	if c.filter == 0 {
		return fmt.Sprintf("%d-%d", c.after, c.last)
	}
	return fmt.Sprintf("%d-%d-%d-%d-%x", c.after, c.last, c.from, c.to, c.filter)
}

// letterFilterSum is filterSum for a query, or 0 if that selects all dead letters of its queue.
func letterFilterSum(q *queentype.DeadQuery) uint32 {
	if q.Filter == (queentype.Filter{}) && q.Group == nil && q.IDs == nil {
		return 0
	}
	var group []string
	if q.Group != nil {
		group = []string{*q.Group}
	}
	return filterSum(q.Filter, q.Queue, group, q.IDs) | 1
}

// resume parses a cursor, and gives q the times that it had at the first step.
func resume(q *queentype.DeadQuery, text string) (c letterCursor, _ error) {
	_, _ = fmt.Sscanf(text, "%d-%d-%d-%d-%x", &c.after, &c.last, &c.from, &c.to, &c.filter) // the comparison finds any error
	switch {
	case c.String() != text || c.after < 0 || c.last <= c.after:
		return c, invalidCursor(text)
	case c.filter == 0: // a filter can only narrow it
		return c, nil
	case c.filter != letterFilterSum(q):
		return c, errOtherFilter
	}
	if !q.From.IsZero() {
		q.From = time.UnixMicro(c.from)
	}
	if !q.To.IsZero() {
		q.To = time.UnixMicro(c.to)
	}
	return c, nil
}

// cursorAfter returns the cursor for the rest of a scan.
func (s *scan) cursorAfter(id int64) string {
	return letterCursor{id, s.filter.LastID, max(s.query.From.UnixMicro(), 0), max(s.query.To.UnixMicro(), 0), letterFilterSum(&s.query)}.String()
}

// scanFrom starts the scan of a replay or purge. An empty cursor covers the dead letters that exist now.
func (svc *DeadLetterQueue) scanFrom(ctx context.Context, q queentype.DeadQuery, cursor string) (_ *scan, err error) {
	var at letterCursor
	if cursor != "" {
		at, err = resume(&q, cursor)
		if err != nil {
			return nil, err
		}
	}
	f, err := svc.deadFilter(ctx, q)
	if err != nil {
		return nil, err
	}
	f.AfterID, f.LastID = max(f.AfterID, at.after), at.last
	if cursor == "" {
		if err := svc.checkGroup(ctx, q.Queue, &f); err != nil {
			return nil, err
		}
		f.LastID, err = svc.db.NewestDeadLetter(ctx, f.Queue)
	}
	return &scan{svc: svc, query: q, filter: f, bytesMax: deadLetterBytes, done: f.LastID == 0}, dbcall.Wrap("list dead letters", err)
}

// checkGroup refuses a filter's group if it neither reads the queue nor has left dead letters there.
func (svc *DeadLetterQueue) checkGroup(ctx context.Context, queue string, f *store.DeadFilter) error {
	if f.Group == nil {
		return nil
	}
	g, err := svc.db.JobGroup(ctx, store.GroupQueue{Queue: f.Queue, Group: *f.Group}, cluster.KafkaGroup(*f.Group))
	if err != nil || g.Kind != "" || g.Offsets || *f.Group == queentype.DefaultGroup && !g.Others {
		return dbcall.Wrap("find a group", err)
	}
	groups, err := svc.db.DeadLetterGroups(ctx, f.Queue)
	if err != nil || slices.Contains(groups, *f.Group) {
		return dbcall.Wrap("list dead letters", err)
	}
	return unknownGroupError(*f.Group, queue)
}

// SelectDeadLetters is the dry run of a replay or purge. It counts the matching dead letters, and returns a cursor that covers no later ones.
func (svc *DeadLetterQueue) SelectDeadLetters(ctx context.Context, q queentype.DeadQuery) (step queentype.BulkStep, _ error) {
	s, err := svc.scanFrom(ctx, q, "")
	if err != nil || s.done {
		return step, err
	}
	first, matched, err := svc.db.DeadLetters(ctx, s.filter, 1, 0)
	if len(first) > 0 {
		step = queentype.BulkStep{Matched: matched, Next: s.cursorAfter(first[0].ID - 1)}
	}
	return step, dbcall.Wrap("count dead letters", err)
}

// ReplayDeadLetterPage is ReplayDeadLetters from a cursor, which is empty or the previous page's Next.
// It also counts the dead letters that remain. The pages visit each dead letter that existed at the
// first call once, so they end even if messages fail again. A page ends early if the deadline of ctx is near.
func (svc *DeadLetterQueue) ReplayDeadLetterPage(ctx context.Context, q queentype.DeadQuery, cursor string) (queentype.ReplayPage, error) {
	var stopAt time.Time
	if deadline, ok := ctx.Deadline(); ok {
		stopAt = deadline.Add(-time.Until(deadline) / 4) // leaves time for the count
	}
	r, err := svc.runReplay(ctx, q, cursor, stopAt)
	if err != nil {
		return queentype.ReplayPage{}, err
	}
	page := queentype.ReplayPage{Results: r.results, Remaining: r.failed}
	if q.TransactionID == nil || r.rest != "" { // counting by id would decode every dead letter again
		q.Filter, q.Limit, q.Skip, q.SkipCount = r.filter, 1, 0, false
		_, page.Remaining, err = svc.list(ctx, q, deadLetterBytes)
		if err != nil {
			page.Remaining = -1 // the caller must still learn the results
		}
	}
	if page.Remaining != 0 {
		page.Next = r.rest
	}
	return page, nil
}

// PurgeDeadLetters deletes all matching dead letters, ignoring Limit, and returns their number.
func (svc *DeadLetterQueue) PurgeDeadLetters(ctx context.Context, q queentype.DeadQuery) (n int, _ error) {
	s, err := svc.scanFrom(ctx, q, "")
	for err == nil && !s.done {
		var deleted int
		deleted, err = s.purgeNext(ctx)
		n += deleted
	}
	if err != nil {
		return n, err
	}
	return n, svc.retrier.AwaitStandby(ctx)
}

// PurgeDeadLetterPage is one commit of PurgeDeadLetters. Its cursor is Next of SelectDeadLetters or of the previous page.
func (svc *DeadLetterQueue) PurgeDeadLetterPage(ctx context.Context, q queentype.DeadQuery, cursor string) (step queentype.BulkStep, _ error) {
	s, err := svc.scanFrom(ctx, q, cursor)
	if err == nil && !s.done {
		step.Changed, err = s.purgeNext(ctx)
	}
	if err != nil {
		return step, err
	}
	if !s.done && s.filter.AfterID < s.filter.LastID {
		step.Next = s.cursorAfter(s.filter.AfterID)
	}
	return step, svc.retrier.AwaitStandby(ctx)
}

// purgeNext deletes the next page of a scan, and returns the number of dead letters that it still had.
func (s *scan) purgeNext(ctx context.Context) (n int, _ error) {
	ids, err := s.nextIDs(ctx)
	if err != nil || len(ids) == 0 {
		return 0, err
	}
	call := uuid.Must(uuid.NewV7())
	err = s.svc.retrier.UntilKnown(ctx, func(ctx context.Context) (err error) {
		n, err = s.svc.db.DeleteDeadLetters(ctx, call, ids)
		return err
	})
	return n, dbcall.Wrap("purge dead letters", err)
}
