package queen

import (
	"context"

	"queenmq/queen/internal/deadletter"
	"queenmq/queen/queentype"
)

// Package [queentype] documents the fields and methods of these types.
type (
	DeadQuery  = queentype.DeadQuery
	DeadLetter = queentype.DeadLetter
	Replayed   = queentype.Replayed
	ReplayPage = queentype.ReplayPage
)

// DeadLettersMax limits the dead letters that one call lists or replays.
const DeadLettersMax = deadletter.DeadLettersMax

// DeadLetters returns a page of dead letters, oldest first, and the total count. Large
// messages may shorten the page.
func (e *Engine) DeadLetters(ctx context.Context, q DeadQuery) ([]DeadLetter, int, error) {
	return e.dlq.DeadLetters(ctx, q)
}

// DeadLetterGroups returns the groups that have dead letters in a queue. An empty name is the
// default group.
func (e *Engine) DeadLetterGroups(ctx context.Context, queue string) ([]string, error) {
	return e.dlq.Groups(ctx, queue)
}

// PurgeDeadLetters deletes all matching dead letters, ignoring Limit, and returns their
// number.
func (e *Engine) PurgeDeadLetters(ctx context.Context, q DeadQuery) (int, error) {
	return e.dlq.PurgeDeadLetters(ctx, q)
}

// ReplayDeadLetters returns up to Limit matching dead letters to the groups that failed them, under their own ids.
// No other group gets them. A retry delivers nothing twice. Dead letters that cannot be replayed stay and do not
// count, and up to Limit of them are reported too.
func (e *Engine) ReplayDeadLetters(ctx context.Context, q DeadQuery) ([]Replayed, error) {
	return e.dlq.ReplayDeadLetters(ctx, q)
}

// ReplayDeadLetterPage is ReplayDeadLetters from a cursor, which is empty or the previous page's Next.
// It also counts the dead letters that remain. The pages visit each dead letter that existed at the
// first call once, so they end even if messages fail again. A page ends early if the deadline of ctx is near.
func (e *Engine) ReplayDeadLetterPage(ctx context.Context, q DeadQuery, cursor string) (ReplayPage, error) {
	return e.dlq.ReplayDeadLetterPage(ctx, q, cursor)
}

// FindMessage looks up an id in a partition's log, then in its dead letters, in which case
// dead is set. It returns ErrUnresolvable if there is no match.
func (e *Engine) FindMessage(ctx context.Context, partitionID int64, id []byte) (queue string, m StoredMessage, dead *DeadLetter, err error) {
	return e.dlq.FindMessage(ctx, partitionID, id)
}
