package delivery

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/cluster"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/schedule"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// Only PostgreSQL knows whether a group exists and where it starts, because any broker can delete the group or move its
// offsets. So a pop responds only after a SQL call that began after its arrival has found or stored the subscription.
// That call is the pop's claim, or else a check that the set's pops share. A selection by label may cover queues that
// the claim does not touch, so its subscriptions are also checked at intervals.

// checkIntervalMax limits the interval between subscription checks. The interval grows with the duration of the last
// check, so one stalled check could otherwise delay the next for long.
const checkIntervalMax = 10 * time.Second

// popStart holds the times that decide where a group starts if this pop creates it.
type popStart struct {
	arrived time.Time
	from    time.Time // see PopRequest.From
}

// subscriptionState is what a set knows about its queues and its group's subscriptions. It is guarded by ReadySet.mu.
type subscriptionState struct {
	queues    []*catalog.Queue
	checked   subscriptionCheck
	nextCheck time.Time // see takeDueCheck
	conflict  atomic.Pointer[kindConflict]
}

// subscriptionCheck records when a set's group last had all its subscriptions.
type subscriptionCheck struct {
	began time.Time // by this broker's clock
	at    time.Time // by the database's clock; zero if there was nothing to look up
}

// accepts reports whether the selection may pop from a queue in which its group has this kind.
func (k *popKey) accepts(kind store.GroupKind) bool {
	return kind != store.GroupShare && (k.order == "" || k.kind() == kind)
}

// pattern returns the selection as a queue pattern if a new group gets only new messages, and otherwise nil. Such a
// group's start depends on when the pattern was first popped, also in queues that are created later.
func (k *popKey) pattern() *store.QueuePattern {
	if !k.fromEnd {
		return nil
	}
	return &store.QueuePattern{Queue: k.queue, Namespace: k.namespace, Task: k.task}
}

// startOf returns where a set's group starts if it has to be created, as the set's oldest pop requests. popping is
// false if the set has no pop.
//
// If a check found the group while that pop was waiting, the group has been deleted since. The database time of that
// check then replaces the pop's arrival time, because it does not depend on how long the next call takes to reach
// PostgreSQL.
func (rs *ReadySet) startOf(s *popSet) (start store.Subscription, popping bool) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if s.pops.Len() == 0 {
		return start, false
	}
	oldest := s.pops.Front().Value.(popStart)
	start = store.Subscription{
		From: oldest.from, New: s.key.fromEnd, Ago: time.Since(oldest.arrived), Pattern: s.key.pattern(), Kafka: cluster.KafkaGroup(s.key.group),
	}
	if s.subscriptions.checked.began.After(oldest.arrived) {
		start.At = s.subscriptions.checked.at
	}
	return start, true
}

// subscribeShared subscribes the groups of those sets in which no check has begun since the pop arrived.
func (svc *Leases) subscribeShared(ctx context.Context, sets []*popSet, arrived time.Time) error {
	done := func(s *popSet) bool { return svc.readySet.checkedSince(s, arrived) }
	return runShared(ctx, sets, done, func(sets []*popSet) error { return svc.prepareSets(ctx, sets) })
}

// takeDueCheck reports whether the caller should check a busy set's subscriptions. It returns true for one pop per
// interval. The interval grows with the cost of a check.
func (rs *ReadySet) takeDueCheck(s *popSet) bool {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	now := time.Now()
	if s.subscriptions.nextCheck.IsZero() || now.Before(s.subscriptions.nextCheck) { // a new set is scanned anyway
		return false
	}
	s.subscriptions.nextCheck = now.Add(scanIntervalCluster)
	return true
}

func (rs *ReadySet) checkedSince(s *popSet, t time.Time) bool {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	return s.subscriptions.checked.began.After(t)
}

// subscribe looks up the subscriptions of all sets in one query, and stores the missing ones. began
// is when the sets' queues were resolved.
func (svc *Leases) subscribe(ctx context.Context, sets []*popSet, began time.Time) (err error) {
	checks := make([]store.SubscriptionCheck, len(sets))
	for i, s := range sets {
		c := &checks[i]
		c.Group, c.StatesOrder, c.Remembered = s.key.group, s.key.order != "", true
		for _, q := range svc.readySet.queuesOf(s) {
			c.Queues = append(c.Queues, q.ID)
		}
		if s.key.queue == "" || c.Queues == nil {
			c.Pattern = s.key.pattern()
		}
	}
	done := subscriptionCheck{began: began}
	if slices.ContainsFunc(checks, func(c store.SubscriptionCheck) bool { return c.Queues != nil || c.Pattern != nil }) {
		done.at, err = svc.db.CheckSubscriptions(ctx, checks)
		if err != nil {
			return dbcall.Wrap("subscribe", err)
		}
	}
	for i, s := range sets {
		c := &checks[i]
		if s.key.acceptsAll(c.Kinds) && (!c.Remembered || slices.Contains(c.Kinds, "")) {
			start, popping := svc.readySet.startOf(s)
			if !popping {
				continue // only a pop may create a group
			}
			c.Kinds, err = svc.storeSubscriptions(ctx, s, c.Queues, start)
			if err != nil {
				return err
			}
		}
		svc.readySet.recordCheck(s, c, done)
	}
	return nil
}

// acceptsAll reports whether the selection accepts every kind that is not empty.
func (k *popKey) acceptsAll(kinds []store.GroupKind) bool {
	return !slices.ContainsFunc(kinds, func(kind store.GroupKind) bool { return kind != "" && !k.accepts(kind) })
}

// storeSubscriptions subscribes a set's group and returns its kind in each queue.
func (svc *Leases) storeSubscriptions(ctx context.Context, s *popSet, queues []int64, start store.Subscription) ([]store.GroupKind, error) {
	defer svc.readySet.needScan(s) // a new group may have messages in any partition
	kinds, err := svc.db.Subscribe(ctx, queues, s.key.group, start, s.key.kind())
	return kinds, dbcall.Wrap("subscribe", err)
}

// subscribeTo subscribes a set's group to queues in which a claim did not find it with the expected kind.
func (svc *Leases) subscribeTo(ctx context.Context, s *popSet, queues []int64) error {
	began := time.Now()
	start, _ := svc.readySet.startOf(s) // the set has a pop, namely the caller
	kinds, err := svc.storeSubscriptions(ctx, s, queues, start)
	svc.readySet.update(func(time.Time) { s.recordKinds(queues, kinds, began) })
	return err
}

// recordCheck stores the result of checking the subscriptions in all the set's queues, unless the result of a later
// check is already stored.
func (rs *ReadySet) recordCheck(s *popSet, c *store.SubscriptionCheck, done subscriptionCheck) {
	rs.update(func(now time.Time) {
		if done.began.Before(s.subscriptions.checked.began) {
			return
		}
		s.turns.ClearUnordered()
		s.recordKinds(c.Queues, c.Kinds, done.began)
		s.subscriptions.checked = done
		s.subscriptions.nextCheck = now.Add(min(max(scanIntervalCluster, schedule.ScanPauseFactor*now.Sub(done.began)), checkIntervalMax))
	})
}

// recordKinds stores the group's kind in each queue. A conflict is left in the set for checkKind, so
// that it does not fail the scan of other sets. The caller holds the lock.
func (s *popSet) recordKinds(queues []int64, kinds []store.GroupKind, began time.Time) {
	for i, kind := range kinds {
		if kind == "" || s.key.accepts(kind) {
			s.turns.SetUnordered(queues[i], locksRecords(kind))
			continue
		}
		s.turns.SetUnordered(queues[i], false)
		s.subscriptions.conflict.Store(&kindConflict{kind, s.queueName(queues[i]), began})
		s.turns.WakeAll()
	}
}

// queueName returns the name of one of the set's queues. The caller holds the lock.
func (s *popSet) queueName(id int64) string {
	for _, q := range s.subscriptions.queues {
		if q.ID == id {
			return q.Name()
		}
	}
	return s.key.queue
}

// kindConflict records that a set's group had a kind that the set does not accept.
type kindConflict struct {
	kind  store.GroupKind
	queue string
	began time.Time // when the call that found the conflict began
}

// checkKind returns ErrGroupType if the group has a kind that the selection does not accept. If that conflict was found
// before the pop arrived, it queries PostgreSQL again, because the group may have been deleted since.
func (svc *Leases) checkKind(ctx context.Context, s *popSet, arrived time.Time) error {
	c := s.subscriptions.conflict.Load()
	for ; c != nil && c.began.Before(arrived); c = s.subscriptions.conflict.Load() {
		if err := svc.prepareSets(ctx, []*popSet{s}); err != nil {
			return err
		}
		s.subscriptions.conflict.CompareAndSwap(c, nil)
	}
	if c == nil {
		return nil
	}
	name := strconv.Quote(s.key.group)
	if s.key.group == queentype.DefaultGroup {
		name = "the default group"
	}
	if c.kind == store.GroupShare {
		return fmt.Errorf("%w: the kind of %s is share; use another name, or delete the group first", queentype.ErrGroupType, name)
	}
	if c.kind == queentype.GroupByKey && s.key.order == queentype.OrderNone {
		return fmt.Errorf("%w: %s is ordered by key in queue %q, but the pop asks for no order; remove --unordered, order=none or ordered=false from the worker. "+
			"To give up the order instead, run: %s", queentype.ErrGroupType, name, c.queue, queentype.Command("queue convert", []string{c.queue, "order=none"},
			queentype.Flag("group", queentype.GroupName(queentype.DisplayGroup(s.key.group)))))
	}
	return fmt.Errorf("%w: the kind of %s is %s in queue %q; pop without an order, use another name, or convert the queue and the group: %s",
		queentype.ErrGroupType, name, queentype.DescribeKind(c.kind, c.kind == queentype.GroupByKey), c.queue,
		queentype.Command("queue convert", []string{c.queue, "order=" + s.key.order}, queentype.Flag("group", queentype.GroupName(queentype.DisplayGroup(s.key.group)))))
}
