package admin

import (
	"context"
	"slices"

	"queenmq/queen/queentype"
)

// A dead letter belongs to the group that rejected the message. A caller lists, replays and
// purges only those of the groups that it may read.

// DeadLetters is jobs.DeadLetterQueue.DeadLetters.
func (c Caller) DeadLetters(ctx context.Context, q queentype.DeadQuery) ([]queentype.DeadLetter, int, error) {
	if err := c.restrict(ctx, ReadQueue, &q); err != nil {
		return nil, 0, err
	}
	return c.engine.DeadLetters(ctx, q)
}

// ReplayDeadLetters is jobs.DeadLetterQueue.ReplayDeadLetters.
func (c Caller) ReplayDeadLetters(ctx context.Context, q queentype.DeadQuery) ([]queentype.Replayed, error) {
	if err := c.restrict(ctx, ReplayDeadLetters, &q); err != nil {
		return nil, err
	}
	return c.engine.ReplayDeadLetters(ctx, q)
}

// ReplayDeadLetterPage is jobs.DeadLetterQueue.ReplayDeadLetterPage.
func (c Caller) ReplayDeadLetterPage(ctx context.Context, q queentype.DeadQuery, cursor string) (page queentype.ReplayPage, _ error) {
	if err := c.restrict(ctx, ReplayDeadLetters, &q); err != nil {
		return page, err
	}
	return c.engine.ReplayDeadLetterPage(ctx, q, cursor)
}

// PurgeDeadLetters is jobs.DeadLetterQueue.PurgeDeadLetters.
func (c Caller) PurgeDeadLetters(ctx context.Context, q queentype.DeadQuery) (int, error) {
	if err := c.restrict(ctx, DeleteQueue, &q); err != nil {
		return 0, err
	}
	return c.engine.PurgeDeadLetters(ctx, q)
}

// PurgeDeadLetterPage is jobs.DeadLetterQueue.PurgeDeadLetterPage.
func (c Caller) PurgeDeadLetterPage(ctx context.Context, q queentype.DeadQuery, cursor string) (step queentype.BulkStep, _ error) {
	if err := c.restrict(ctx, DeleteQueue, &q); err != nil {
		return step, err
	}
	return c.engine.PurgeDeadLetterPage(ctx, q, cursor)
}

// SelectDeadLetters is jobs.DeadLetterQueue.SelectDeadLetters. It needs the permissions of the action that
// it begins, which is ReplayDeadLetters or, for a purge, DeleteQueue.
func (c Caller) SelectDeadLetters(ctx context.Context, a Action, q queentype.DeadQuery) (step queentype.BulkStep, _ error) {
	if err := c.restrict(ctx, a, &q); err != nil {
		return step, err
	}
	return c.engine.SelectDeadLetters(ctx, q)
}

// restrict authorizes an action on a queue's dead letters, and limits q to the caller's groups.
func (c Caller) restrict(ctx context.Context, a Action, q *queentype.DeadQuery) error {
	err := c.Require(a, q.Queue, "")
	if err != nil || c.Exempt() {
		return err
	}
	if q.Group != nil {
		if err := c.Require(UseGroup, q.Queue, *q.Group); err != nil {
			return err
		}
	}
	groups, err := c.engine.DeadLetterGroups(ctx, q.Queue)
	permitted := []string{}
	for _, group := range groups {
		if c.Can(UseGroup, q.Queue, group) && (q.Among == nil || slices.Contains(q.Among, group)) {
			permitted = append(permitted, group)
		}
	}
	q.Among = permitted
	return err
}
