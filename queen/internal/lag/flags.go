package lag

import (
	"context"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/model"
	"queenmq/queen/internal/private"
	"queenmq/queen/queentype"
	"queenmq/store"
)

var (
	groupsByKey    = store.Query[struct{}, store.GroupQueue]("groups_by_key")
	groupsOverHTTP = store.Query[struct{}, store.GroupQueue]("groups_over_http")
)

// groupFlags returns a function that reports whether a group is paused in one of the queues, and whether it keeps
// order by key there. The queues must be sorted by name.
func (svc *Service) groupFlags(ctx context.Context, queues []queentype.Queue) (func(queue, group string) (paused, byKey bool), error) {
	ctx, cancel := context.WithTimeout(ctx, svc.cfg.CallTimeout)
	defer cancel()
	paused, err := groupSet(svc.db.PausedGroups(ctx))
	if err != nil {
		return nil, err
	}
	byKey, err := groupSet(groupsByKey(ctx, svc.db, struct{}{}))
	return func(queue, group string) (bool, bool) {
		if len(paused)+len(byKey) == 0 {
			return false, false
		}
		q, _ := queueNamed(queues, queue)
		key := store.GroupQueue{Queue: q.ID, Group: group}
		return paused[key], byKey[key]
	}, err
}

// markHTTPGroups records which groups of a count are read over HTTP. The queues must be sorted by name.
func (svc *Service) markHTTPGroups(ctx context.Context, queues []queentype.Queue, c *queentype.Count) error {
	ctx, cancel := context.WithTimeout(ctx, svc.cfg.CallTimeout)
	defer cancel()
	byID, err := groupSet(groupsOverHTTP(ctx, svc.db, struct{}{}))
	byName := make(map[private.GroupQueue]bool, len(byID))
	for _, g := range c.Groups {
		if q, _ := queueNamed(queues, g.Queue); byID[store.GroupQueue{Queue: q.ID, Group: g.Group}] {
			byName[private.GroupQueue{Group: g.Group, Queue: g.Queue}] = true
		}
	}
	private.CountOf(c).HTTP = byName
	return err
}

// groupSet returns the result of a query as a set, with the groups' names in the engine's API.
func groupSet(list []store.GroupQueue, err error) (map[store.GroupQueue]bool, error) {
	set := make(map[store.GroupQueue]bool, len(list))
	for _, g := range list {
		g.Group = model.DisplayGroup(g.Group)
		set[g] = true
	}
	return set, dbcall.Wrap("list groups", err)
}
