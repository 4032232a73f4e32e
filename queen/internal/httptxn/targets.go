package httptxn

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"queenmq/dedup"
	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/timer"
	"queenmq/queen/internal/writer"
	"queenmq/queen/queentype"
)

// txTarget is a partition that is pushed to.
type txTarget struct {
	p      *catalog.Partition
	fresh  bool // the SQL call must create p, so that a rollback creates nothing
	queue  string
	first  int // index of its first message
	staged *writer.Staged
}

// targets stages the messages by partition. The first occurrence of a repeated id wins,
// even without a dedup window.
func (t *transaction) targets(ctx context.Context, out []queentype.Pushed) (targets []*txTarget, leader []int, rollback *queentype.Transacted, err error) {
	byName := map[[2]string]*txTarget{}
	leader = make([]int, len(t.msgs))
	var firsts dedup.Firsts
	t.routes = t.svc.writer.Route(ctx, t.msgs, writer.RouteDeferred)
	for i := range t.routes {
		r := &t.routes[i]
		if err := r.Err; err != nil {
			if v := t.refuse(t.msgAt[i], err); v != nil {
				return nil, nil, v, nil
			}
			return nil, nil, nil, timer.Uncertain(err, t.again)
		}
		m, p := r.Message(), r.Partition
		leader[i] = i
		out[i] = queentype.Pushed{Status: queentype.Failed, TransactionID: m.ID, Partition: p.Name, Offset: -1}
		var hash dedup.Hash
		if m.ID != nil {
			hash = dedup.Of(m.ID)
		}
		l, follows := firsts.Lead(m.Queue, p.Name, m.ID, hash, i)
		if follows {
			leader[i] = l
			continue
		}
		key := [2]string{m.Queue, p.Name}
		target := byName[key]
		if target == nil {
			target = &txTarget{p: p, fresh: p.ID == 0, queue: m.Queue, first: i, staged: t.svc.writer.Stage(p)}
			byName[key] = target
			targets = append(targets, target)
		}
		target.staged.Add(r, &out[i])
	}
	if len(targets) > queentype.TransactionPartitionsMax {
		return nil, nil, t.rollback(queentype.RollbackBadRequest, -1, fmt.Errorf("%w: messages for %d partitions, a transaction has at most %d",
			queentype.ErrInvalidRequest, len(targets), queentype.TransactionPartitionsMax)), nil
	}
	// Lock order: existing partitions by id, then new partitions by name.
	slices.SortFunc(targets, func(a, b *txTarget) int {
		return cmp.Or(cmp.Compare(boolInt(a.fresh), boolInt(b.fresh)), cmp.Compare(a.p.ID, b.p.ID),
			strings.Compare(a.queue, b.queue), strings.Compare(a.p.Name, b.p.Name))
	})
	return targets, leader, nil, nil
}

func boolInt(b bool) int {
	if b {
		return 1
	}
	return 0
}
