package lag

import (
	"context"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/model"
	"queenmq/queen/queentype"
)

// pausedGroups returns a function that reports whether a group is paused in one of the queues, which
// must be sorted by name.
func (svc *Service) pausedGroups(ctx context.Context, queues []queentype.Queue) (func(queue, group string) bool, error) {
	ctx, cancel := context.WithTimeout(ctx, svc.cfg.CallTimeout)
	defer cancel()
	list, err := svc.db.PausedGroups(ctx)
	type key struct {
		queue int64
		group string
	}
	paused := make(map[key]bool, len(list))
	for _, g := range list {
		paused[key{g.Queue, model.DisplayGroup(g.Group)}] = true
	}
	return func(queue, group string) bool {
		if len(paused) == 0 {
			return false
		}
		q, _ := queueNamed(queues, queue)
		return paused[key{q.ID, group}]
	}, dbcall.Wrap("list paused groups", err)
}
