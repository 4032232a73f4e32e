package timer

import (
	"context"
	"slices"

	"queenmq/store"
)

// authorize returns, for each timer, why its author may not write to its queue now. missing has the queues that do not exist.
func (svc *Scheduler) authorize(ctx context.Context, due []store.DueTimer, missing map[string]bool) (denials []error, err error) {
	denials = make([]error, len(due))
	if !slices.ContainsFunc(due, func(t store.DueTimer) bool { return t.Author != nil }) {
		return denials, nil
	}
	rights, err := svc.authors.Rights(ctx, svc.db)
	if err != nil {
		return nil, err
	}
	for i, t := range due {
		if t.Author != nil {
			denials[i] = rights.RequireWrite(t.Author, t.Queue, missing[t.Queue])
		}
	}
	return denials, nil
}
