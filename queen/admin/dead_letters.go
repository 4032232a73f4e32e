package admin

import (
	"context"
	"slices"

	"queenmq/queen"
)

// A dead letter belongs to the group that rejected the message. A caller lists, replays and
// purges only those of the groups that it may read.

type (
	deadLetterEngine interface {
		DeadLetters(ctx context.Context, q queen.DeadQuery) ([]queen.DeadLetter, int, error)
		PurgeDeadLetters(ctx context.Context, q queen.DeadQuery) (int, error)
		ReplayDeadLetters(ctx context.Context, q queen.DeadQuery) ([]queen.Replayed, error)
	}
	pagedReplayer interface {
		ReplayDeadLetterPage(ctx context.Context, q queen.DeadQuery, cursor string) (queen.ReplayPage, error)
	}
	deadLetterGroups interface {
		DeadLetterGroups(ctx context.Context, queue string) ([]string, error)
	}
)

// DeadLetters is [queen.Engine.DeadLetters].
func (c Caller) DeadLetters(ctx context.Context, q queen.DeadQuery) ([]queen.DeadLetter, int, error) {
	engine, err := c.restrict(ctx, ReadQueue, &q)
	if err != nil {
		return nil, 0, err
	}
	return engine.DeadLetters(ctx, q)
}

// ReplayDeadLetters is [queen.Engine.ReplayDeadLetters].
func (c Caller) ReplayDeadLetters(ctx context.Context, q queen.DeadQuery) ([]queen.Replayed, error) {
	engine, err := c.restrict(ctx, ReplayDeadLetters, &q)
	if err != nil {
		return nil, err
	}
	return engine.ReplayDeadLetters(ctx, q)
}

// ReplayDeadLetterPage is [queen.Engine.ReplayDeadLetterPage]. An engine without that method has no
// cursors, so its first page is the last.
func (c Caller) ReplayDeadLetterPage(ctx context.Context, q queen.DeadQuery, cursor string) (page queen.ReplayPage, _ error) {
	engine, err := c.restrict(ctx, ReplayDeadLetters, &q)
	if err != nil {
		return page, err
	}
	if paged, ok := engine.(pagedReplayer); ok {
		return paged.ReplayDeadLetterPage(ctx, q, cursor)
	}
	if cursor != "" {
		return page, invalid("cursor: this server's engine cannot continue a replay")
	}
	page.Results, err = engine.ReplayDeadLetters(ctx, q)
	if err != nil {
		return page, err
	}
	q.Limit, q.Skip, q.SkipCount = 1, 0, false
	_, page.Remaining, err = engine.DeadLetters(ctx, q)
	if err != nil {
		page.Remaining = -1
	}
	return page, nil
}

// PurgeDeadLetters is [queen.Engine.PurgeDeadLetters].
func (c Caller) PurgeDeadLetters(ctx context.Context, q queen.DeadQuery) (int, error) {
	engine, err := c.restrict(ctx, DeleteQueue, &q)
	if err != nil {
		return 0, err
	}
	return engine.PurgeDeadLetters(ctx, q)
}

// restrict authorizes an action on a queue's dead letters, and limits q to the caller's groups.
func (c Caller) restrict(ctx context.Context, a Action, q *queen.DeadQuery) (deadLetterEngine, error) {
	engine, err := authorized[deadLetterEngine](c, a, q.Queue, "")
	if err != nil || c.Exempt() {
		return engine, err
	}
	if q.Group != nil {
		if err := c.Require(UseGroup, q.Queue, *q.Group); err != nil {
			return nil, err
		}
	}
	var groups []string
	if lister, ok := c.cfg.Engine.(deadLetterGroups); ok {
		groups, err = lister.DeadLetterGroups(ctx, q.Queue)
	} else if q.Group != nil {
		groups = []string{*q.Group}
	} else {
		err = invalid("name a group: this server's engine cannot filter dead letters by permission")
	}
	permitted := []string{}
	for _, group := range groups {
		if c.Can(UseGroup, q.Queue, group) && (q.Among == nil || slices.Contains(q.Among, group)) {
			permitted = append(permitted, group)
		}
	}
	q.Among = permitted
	return engine, err
}
