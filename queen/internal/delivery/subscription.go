package delivery

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"queenmq/queen/internal/cluster"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/model"
	"queenmq/store"
)

// accepts reports whether the selection may pop from a queue in which its group has this kind.
func (k *popKey) accepts(kind store.GroupKind) bool {
	return kind != store.GroupShare && (k.kind == "" || k.kind == kind)
}

// subscribe records the group's starting point in queues that are new to the set.
func (svc *Service) subscribe(ctx context.Context, s *popSet) error {
	svc.readySet.mu.Lock()
	var fresh []int64
	for _, q := range s.queues {
		if s.subscribed[q.ID] == "" {
			fresh = append(fresh, q.ID)
		}
	}
	start := s.start
	start.Ago = time.Since(s.began)
	svc.readySet.mu.Unlock()
	if len(fresh) == 0 {
		return nil
	}
	return svc.subscribeTo(ctx, s, fresh, start)
}

// subscribeTo subscribes a set's group and records its kind in each queue. A conflict is left
// in the set for checkKind, so that it does not fail the scan of other sets.
func (svc *Service) subscribeTo(ctx context.Context, s *popSet, queues []int64, start store.Subscription) error {
	start.Kafka = cluster.KafkaGroup(s.key.group)
	requested := time.Now()
	kinds, err := svc.db.SubscribeAs(ctx, queues, s.key.group, start, s.key.kind)
	if err != nil {
		return dbcall.Wrap("subscribe", err)
	}
	svc.readySet.mu.Lock()
	defer svc.readySet.mu.Unlock()
	if s.groupDeletedAt.After(requested) {
		return nil // the next scan or claim subscribes again
	}
	for i, kind := range kinds {
		if s.subscribed[queues[i]] = kind; kind != "" && !s.key.accepts(kind) {
			delete(s.subscribed, queues[i])
			s.conflict.Store(&kindConflict{kind, time.Now()})
			for s.waiting.Len() > 0 {
				s.wakeOne()
			}
		}
	}
	return nil
}

// kindConflict records that a set's group had a kind that the set does not accept.
type kindConflict struct {
	kind store.GroupKind
	at   time.Time
}

// checkKind returns ErrGroupType for a conflict. It checks again if the conflict is older than
// the pop, because the group may have been deleted since.
func (svc *Service) checkKind(ctx context.Context, s *popSet, arrived time.Time) error {
	c := s.conflict.Load()
	if c != nil && c.at.Before(arrived) {
		if err := svc.scan(ctx, []*popSet{s}); err != nil {
			return err
		}
		s.conflict.CompareAndSwap(c, nil)
		c = s.conflict.Load()
	}
	if c == nil {
		return nil
	}
	name := strconv.Quote(s.key.group)
	if s.key.group == model.DefaultGroup {
		name = "the default group"
	}
	return fmt.Errorf("%w: the kind of %s is %s; use another name, or delete the group first", model.ErrGroupType, name, c.kind)
}
