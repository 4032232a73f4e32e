package jobs

import (
	"context"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// scan reads the dead letters of a query in pages, oldest first. It continues by id, so it returns
// none twice, and a page costs the same however many dead letters the queue has.
type scan struct {
	svc      *DeadLetterQueue
	query    queentype.DeadQuery
	filter   store.DeadFilter // AfterID is the last dead letter that was read
	bytesMax int              // of a page
	done     bool
}

// next reads up to limit dead letters, and returns those that match. Ids are stored inside segments,
// so filtering by id decodes every dead letter, and a page before the last may be empty.
func (s *scan) next(ctx context.Context, limit int) ([]queentype.DeadLetter, error) {
	if s.query.TransactionID != nil {
		limit = queentype.DeadLettersMax
	}
	rows, err := s.svc.db.NextDeadLetters(ctx, s.filter, limit)
	if err != nil {
		return nil, dbcall.Wrap("list dead letters", err)
	}
	letters, read, err := s.svc.loadLetters(ctx, &s.query, rows, s.bytesMax)
	if err != nil {
		return nil, err
	}
	s.done = read == len(rows) && read < limit
	if read > 0 {
		s.filter.AfterID = rows[read-1].ID
	}
	for i := range letters {
		if err := letters[i].LoadErr; err != nil && s.query.TransactionID != nil {
			return nil, err // it may be a match
		}
	}
	return letters, nil
}

// nextIDs is next for a caller that needs no messages.
func (s *scan) nextIDs(ctx context.Context) (ids []int64, _ error) {
	if s.query.TransactionID != nil {
		letters, err := s.next(ctx, queentype.DeadLettersMax)
		for _, l := range letters {
			ids = append(ids, l.ID)
		}
		return ids, err
	}
	rows, err := s.svc.db.NextDeadLetters(ctx, s.filter, queentype.DeadLettersMax)
	for _, r := range rows {
		ids, s.filter.AfterID = append(ids, r.ID), r.ID
	}
	s.done = len(rows) < queentype.DeadLettersMax
	return ids, dbcall.Wrap("list dead letters", err)
}
