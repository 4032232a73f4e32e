package jobs

import (
	"context"
	"errors"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/queentype"
)

// replay is the state of one request.
type replay struct {
	*DeadLetterQueue
	filter queentype.Filter // with the times of the first request
	ids    *idIndex         // of the current page; nil unless the queue has dedupUntil=completed

	results       []queentype.Replayed
	passed, tried quota  // for dead letters that cannot be replayed, and for the others
	failed        int    // dead letters that were visited and still exist
	rest          string // the cursor of the dead letters that were not visited; empty at the end
}

// quota limits the results of one kind.
type quota struct{ letters, bytes int }

func (b quota) spent() bool { return b.letters <= 0 || b.bytes <= 0 }

// ReplayDeadLetters returns up to Limit matching dead letters to the groups that failed them. A retry delivers nothing twice.
// Dead letters that cannot be replayed stay and do not count, and up to Limit of them are reported too.
func (svc *DeadLetterQueue) ReplayDeadLetters(ctx context.Context, q queentype.DeadQuery) ([]queentype.Replayed, error) {
	r, err := svc.runReplay(ctx, q, "", time.Time{})
	if err != nil {
		return nil, err
	}
	return r.results, nil
}

// runReplay visits the dead letters of a cursor until the limit is reached. Unless stopAt is zero,
// it also stops at the first batch that it finishes after that time.
func (svc *DeadLetterQueue) runReplay(ctx context.Context, q queentype.DeadQuery, cursor string, stopAt time.Time) (*replay, error) {
	queue, err := svc.freshQueue(ctx, q.Queue)
	if err != nil {
		return nil, err
	}
	s, err := svc.scanFrom(ctx, q, cursor)
	if err != nil {
		return nil, err
	}
	memory, err := svc.newPage(ctx, &q)
	if err != nil {
		return nil, err
	}
	defer memory.Close()
	s.bytesMax = memory.Limit
	limit := quota{pageSize(&q), memory.Limit}
	r := &replay{DeadLetterQueue: svc, filter: s.query.Filter, results: []queentype.Replayed{}, passed: limit, tried: limit}
	late := func() bool { return ctx.Err() != nil || !stopAt.IsZero() && time.Now().After(stopAt) }
	skip := q.Skip
	for size := limit.letters; !s.done && r.rest == ""; size = queentype.DeadLettersMax {
		letters, err := s.next(ctx, size)
		if err != nil {
			return nil, err
		}
		skipped := min(max(skip, 0), len(letters))
		letters, skip = letters[skipped:], skip-skipped
		if o := queue.Describe().Options; o.DedupUntilCompleted && o.DedupWindowSeconds > 0 {
			r.ids = &idIndex{svc.db, letters, map[string]*idSearch{}}
		}
		for len(letters) > 0 {
			most := len(letters)
			if late() {
				most = 1
			}
			errs := r.batch(ctx, letters[:most])
			for i, err := range errs {
				r.report(&letters[i], err)
			}
			n := len(errs)
			id := letters[n-1].ID
			letters = letters[n:]
			if id == s.filter.LastID || s.done && len(letters) == 0 {
				s.done = true
			} else if r.tried.spent() || late() {
				r.rest = s.cursorAfter(id)
				break
			}
		}
	}
	memory.Used = 2*limit.bytes - r.passed.bytes - r.tried.bytes
	if len(r.results) == 0 {
		return r, svc.retrier.AwaitStandby(ctx)
	}
	return r, nil
}

// freshQueue resolves a queue with its current options, which another broker may have changed.
func (svc *DeadLetterQueue) freshQueue(ctx context.Context, name string) (*catalog.Queue, error) {
	if err := svc.catalog.ReloadNamed(ctx, name); err != nil {
		return nil, err
	}
	return svc.catalog.Queue(ctx, queentype.QueueRef{Name: name})
}

// report records the result of a dead letter's replay.
func (r *replay) report(l *queentype.DeadLetter, err error) {
	b := &r.tried
	if err != nil {
		r.failed++
		if l.Lost || errors.Is(err, queentype.ErrGroupType) || errors.Is(err, queentype.ErrPolicy) {
			b = &r.passed
		}
	}
	if !b.spent() {
		b.letters, b.bytes = b.letters-1, b.bytes-letterSize(l)
		r.results = append(r.results, queentype.Replayed{Letter: *l, Err: err})
	}
}
