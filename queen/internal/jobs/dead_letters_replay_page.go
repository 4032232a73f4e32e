package jobs

import (
	"context"
	"fmt"
	"time"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
)

// replayCursor is the range of ids that a replay has yet to visit. A message that fails again gets a
// higher id than the first page has seen, so the range only shrinks.
type replayCursor struct{ after, last int64 }

const replayCursorFormat = "%d-%d"

func (c replayCursor) String() string { return fmt.Sprintf(replayCursorFormat, c.after, c.last) }

func parseReplayCursor(text string) (c replayCursor, _ error) {
	if text == "" {
		return c, nil
	}
	_, err := fmt.Sscanf(text, replayCursorFormat, &c.after, &c.last)
	if err != nil || c.String() != text || c.after < 0 || c.last <= c.after {
		return c, fmt.Errorf("%w: the cursor %.40q is not valid; use next of the previous response", queentype.ErrInvalidRequest, text)
	}
	return c, nil
}

// ReplayDeadLetterPage is ReplayDeadLetters from a cursor, which is empty or the previous page's Next.
// It also counts the dead letters that remain. The pages visit each dead letter that existed at the
// first call once, so they end even if messages fail again. A page ends early if the deadline of ctx is near.
func (svc *DeadLetterQueue) ReplayDeadLetterPage(ctx context.Context, q queentype.DeadQuery, from string) (queentype.ReplayPage, error) {
	at, err := parseReplayCursor(from)
	if err != nil {
		return queentype.ReplayPage{}, err
	}
	var stopAt time.Time
	if deadline, ok := ctx.Deadline(); ok {
		stopAt = deadline.Add(-time.Until(deadline) / 4) // leaves time for the count
	}
	r, err := svc.runReplay(ctx, q, at, stopAt)
	if err != nil {
		return queentype.ReplayPage{}, err
	}
	page := queentype.ReplayPage{Results: r.results, Remaining: r.failed}
	if q.TransactionID == nil || r.rest != (replayCursor{}) { // counting by id would decode every dead letter again
		q.Limit, q.Skip, q.SkipCount = 1, 0, false
		_, page.Remaining, err = svc.list(ctx, q, deadLetterBytes)
		if err != nil {
			page.Remaining = -1 // the caller must still learn the results
		}
	}
	if r.rest != (replayCursor{}) && page.Remaining != 0 {
		page.Next = r.rest.String()
	}
	return page, nil
}

// scanFrom starts a scan of the cursor's range. The zero cursor covers the dead letters that exist now.
func (svc *DeadLetterQueue) scanFrom(ctx context.Context, q queentype.DeadQuery, at replayCursor) (*scan, error) {
	f, err := svc.deadFilter(ctx, q)
	if err != nil {
		return nil, err
	}
	f.AfterID, f.LastID = max(f.AfterID, at.after), at.last
	if at.last == 0 {
		f.LastID, err = svc.db.NewestDeadLetter(ctx, f.Queue)
	}
	return &scan{svc: svc, query: q, filter: f, bytesMax: deadLetterBytes, done: f.LastID == 0}, dbcall.Wrap("list dead letters", err)
}
