package groups

import (
	"context"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// flagsFunc takes a group with its stored kind. It returns the kind to show, whether the group is paused in the queue, and whether
// it keeps order by key there.
type flagsFunc func(queue, group string, stored store.GroupKind) (kind store.GroupKind, paused, byKey bool)

// groupFlags reads the flags of the groups in the queues, which must be sorted by name.
func (svc *LagCounter) groupFlags(ctx context.Context, queues []queentype.Queue) (flagsFunc, error) {
	ctx, cancel := context.WithTimeout(ctx, svc.cfg.CallTimeout)
	defer cancel()
	ids := make([]int64, len(queues))
	for i := range queues {
		ids[i] = queues[i].ID
	}
	paused, err := groupSet(svc.db.PausedGroups(ctx, ids))
	if err != nil {
		return nil, err
	}
	pending, err := svc.pendingConversions(ctx, queues)
	if err != nil {
		return nil, err
	}
	byKey, err := groupSet(svc.db.GroupsByKey(ctx, ids))
	return func(queue, group string, stored store.GroupKind) (store.GroupKind, bool, bool) {
		if len(paused)+len(byKey)+len(pending) == 0 {
			return stored, false, false
		}
		q, _ := queueNamed(queues, queue)
		key := store.GroupQueue{Queue: q.ID, Group: group}
		if pending[key] {
			return store.GroupUnordered, paused[key], q.Options.Order == queentype.OrderKey
		}
		return stored, paused[key], byKey[key]
	}, err
}

// pendingConversions returns the groups that no consumer has used yet, and to which their first pop will give the queue's order.
func (svc *LagCounter) pendingConversions(ctx context.Context, queues []queentype.Queue) (map[store.GroupQueue]bool, error) {
	var unordered []int64
	for i := range queues {
		if q := &queues[i]; q.Options.Order != queentype.OrderPartition {
			unordered = append(unordered, q.ID)
		}
	}
	if unordered == nil {
		return map[store.GroupQueue]bool{}, nil
	}
	return groupSet(svc.db.GroupsWithoutConsumer(ctx, unordered))
}

// markHTTPGroups records which groups of a count are read over HTTP. The queues must be sorted by name.
func (svc *LagCounter) markHTTPGroups(ctx context.Context, queues []queentype.Queue, c *queentype.Count) error {
	ctx, cancel := context.WithTimeout(ctx, svc.cfg.CallTimeout)
	defer cancel()
	byID, err := groupSet(svc.db.GroupsOverHTTP(ctx))
	byName := make(map[queentype.GroupQueue]bool, len(byID))
	for _, g := range c.Groups {
		if q, _ := queueNamed(queues, g.Queue); byID[store.GroupQueue{Queue: q.ID, Group: g.Group}] {
			byName[queentype.GroupQueue{Group: g.Group, Queue: g.Queue}] = true
		}
	}
	c.HTTP = byName
	return err
}

// groupSet returns the result of a query as a set, with the groups' names in the engine's API.
func groupSet(list []store.GroupQueue, err error) (map[store.GroupQueue]bool, error) {
	set := make(map[store.GroupQueue]bool, len(list))
	for _, g := range list {
		g.Group = queentype.DisplayGroup(g.Group)
		set[g] = true
	}
	return set, dbcall.Wrap("list groups", err)
}
