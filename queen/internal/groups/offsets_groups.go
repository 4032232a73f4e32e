package groups

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/cluster"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/delay"
)

// Groups returns the sorted names of groups with committed offsets, except the default
// group.
func (svc *OffsetStore) Groups(ctx context.Context) ([]string, error) {
	names, err := svc.db.Groups(ctx)
	if err != nil {
		return nil, dbcall.Wrap("list groups", err)
	}
	out := names[:0]
	for _, name := range names {
		if name != queentype.DefaultGroup {
			out = append(out, queentype.KafkaGroupID(name))
		}
	}
	slices.Sort(out)
	return out, nil
}

// HasPositions reports whether a group has a committed offset in an existing queue.
func (svc *OffsetStore) HasPositions(ctx context.Context, group string) (bool, error) {
	group, err := queentype.StoredGroupName(group)
	if err != nil {
		return false, err
	}
	has, err := svc.db.HasCursors(ctx, group)
	return has, dbcall.Wrap("find group", err)
}

// DeleteGroup deletes a group's offsets and subscriptions under its coordinator's fence.
// It returns ErrUnknownGroup if there are none, and ErrGroupNotEmpty if an HTTP consumer
// holds a lease. The coordinator must check for Kafka members. A failed call may be partly
// applied and is safe to retry. Every deletion includes the offsets pending in transactions.
func (svc *OffsetStore) DeleteGroup(ctx context.Context, group string, fence store.Fence) error {
	group, err := queentype.StoredGroupName(group)
	if err != nil {
		return err
	}
	return svc.deleteGroup(ctx, group, fence, "", store.CursorScope{Subscriptions: true})
}

// forceAttempts limits the attempts of a forced deletion. One fails only if a consumer leases a
// partition that is new to the group during the call.
const forceAttempts = 5

// DeleteGroupOffsets deletes a group's offsets at any broker. It returns ErrUnknownGroup if there
// are none. Unless forced, it returns ErrGroupNotEmpty if the group has a Kafka consumer, a lease
// or a locked record. Members of share groups are not stored, so package admin checks for them.
// A failed call may be partly applied and is safe to retry.
func (svc *OffsetStore) DeleteGroupOffsets(ctx context.Context, d queentype.GroupDeletion) error {
	name, err := queentype.StoredHTTPGroup(d.Group)
	if err != nil {
		return err
	}
	scope := store.CursorScope{Subscriptions: !d.KeepSubscriptions, Force: d.Force}
	if !d.IgnoreMembers {
		scope.Members = cluster.KafkaGroup(name)
	}
	if d.Queue != "" {
		q, err := svc.catalog.Queue(ctx, queentype.QueueRef{Name: d.Queue})
		if err != nil {
			return err
		}
		scope.Queue = q.ID
	}
	if d.Force {
		defer svc.brokers.SlotsChanged()
	}
	for attempt := 1; ; attempt++ {
		err := svc.deleteGroup(ctx, name, store.Fence{}, d.Queue, scope)
		if !d.Force || attempt == forceAttempts || !errors.Is(err, queentype.ErrGroupNotEmpty) {
			return err
		}
	}
}

// Unsubscribe deletes a group's state in one queue under its coordinator's fence. It takes the
// stored name, and fails like DeleteGroup.
func (svc *OffsetStore) Unsubscribe(ctx context.Context, name string, fence store.Fence, q *catalog.Queue) error {
	return svc.deleteGroup(ctx, name, fence, q.Name(), store.CursorScope{Queue: q.ID, Subscriptions: true})
}

func (svc *OffsetStore) deleteGroup(ctx context.Context, name string, fence store.Fence, queueName string, scope store.CursorScope) error {
	n, err := svc.deleteCursors(ctx, name, fence, scope)
	switch shown := queentype.DisplayGroup(name); {
	case err != nil:
		return GroupError("delete group", shown, err)
	case n == 0 && queueName != "":
		return fmt.Errorf("%w: %q has no committed offset in queue %q", queentype.ErrUnknownGroup, shown, queueName)
	case n == 0:
		return fmt.Errorf("%w: %q", queentype.ErrUnknownGroup, shown)
	}
	return nil
}

// deleteCursors deletes in chunks and returns the number of offsets and subscriptions
// deleted.
func (svc *OffsetStore) deleteCursors(ctx context.Context, group string, fence store.Fence, scope store.CursorScope) (deleted int, err error) {
	defer svc.onDelete(group)
	w := svc.order.begin(group, fence)
	defer svc.order.end(w)
	for after := int64(0); ; {
		// A forced step locks all of the group's cursors, so later steps use force only if they need it.
		step := scope
		step.Force = scope.Force && after == 0
		n, next, err := svc.deleteStep(ctx, w, step, after)
		if step.Force != scope.Force && (errors.Is(err, store.ErrLeased) || errors.Is(err, store.ErrHasMembers)) {
			n, next, err = svc.deleteStep(ctx, w, scope, after)
		}
		if err != nil {
			return deleted, err
		}
		delay.ReportProgress(ctx)
		deleted += n
		after = next
		if after == 0 {
			return deleted, nil
		}
		if err := ctx.Err(); err != nil {
			return deleted, err
		}
	}
}

func (svc *OffsetStore) deleteStep(ctx context.Context, w *orderedWrite, scope store.CursorScope, after int64) (n int, next int64, err error) {
	call := uuid.Must(uuid.NewV7())
	err = svc.retrier.UntilKnown(ctx, func(ctx context.Context) (err error) {
		n, next, err = svc.db.DeleteCursors(ctx, call, w.group, w.fence, scope, after, commitRowsMax)
		svc.order.observe(w, err)
		return err
	})
	return n, next, err
}

// GroupError translates a store error from a write to a group.
func GroupError(verb, group string, err error) error {
	switch {
	case errors.Is(err, store.ErrLeased):
		return fmt.Errorf("%w: a member of %q holds a lease", queentype.ErrGroupNotEmpty, group)
	case errors.Is(err, store.ErrHasMembers):
		return fmt.Errorf("%w: %q has Kafka consumers", queentype.ErrGroupNotEmpty, group)
	case errors.Is(err, store.ErrFenced):
		return fmt.Errorf("%w: another broker now coordinates %q; look up the coordinator again", queentype.ErrNotCoordinator, group)
	}
	return dbcall.Wrap(verb, err)
}

// DeleteOffsets deletes a group's offsets in the given partitions under its coordinator's
// fence. It returns one error per partition; a missing offset is not an error.
func (svc *OffsetStore) DeleteOffsets(ctx context.Context, group string, fence store.Fence, refs []queentype.PartitionRef) ([]error, error) {
	group, err := queentype.StoredGroupName(group)
	if err != nil {
		return nil, err
	}
	out := make([]error, len(refs))
	ids := make([]int64, 0, len(refs))
	resolver := svc.catalog.Resolver(len(refs), func(i int) queentype.QueueRef { return refs[i].Queue })
	for i, r := range refs {
		p, err := resolver.Partition(ctx, r)
		if err != nil {
			out[i] = err
			continue
		}
		ids = append(ids, p.ID)
	}
	slices.Sort(ids)
	for step := range slices.Chunk(ids, commitRowsMax) {
		if _, err := svc.deleteCursors(ctx, group, fence, store.CursorScope{Partitions: step}); err != nil {
			return nil, GroupError("delete offsets", group, err)
		}
	}
	return out, nil
}

// SetSubscription makes a group start with messages stored after at, in partitions where
// it has no offset. It returns ErrUnknownGroup if the group is in no queue.
func (svc *OffsetStore) SetSubscription(ctx context.Context, group string, at time.Time) error {
	if err := queentype.ValidateGroupTime(at); err != nil {
		return err
	}
	name, err := queentype.StoredHTTPGroup(group)
	if err != nil {
		return err
	}
	for after := int64(-1); after != 0; delay.ReportProgress(ctx) {
		last, err := svc.db.RecordStarts(ctx, name, after)
		if err != nil {
			return dbcall.Wrap("set subscription", err)
		}
		after = last
	}
	queues, err := svc.db.SetSubscription(ctx, name, at)
	if err != nil {
		return dbcall.Wrap("set subscription", err)
	}
	if len(queues) == 0 {
		return fmt.Errorf("%w: %q", queentype.ErrUnknownGroup, group)
	}
	for _, queueName := range queues {
		if q := svc.catalog.Cached(queentype.QueueRef{Name: queueName}); q != nil {
			for _, p := range q.CachedPartitions() {
				svc.onMove(name, p)
			}
		}
	}
	svc.onDelete(name) // for the partitions that are not cached
	return nil
}

// QueuesOfGroup returns the queues in which a group has an offset or a subscription. An
// empty group is the default group.
func (svc *OffsetStore) QueuesOfGroup(ctx context.Context, group string) ([]string, error) {
	name, err := queentype.StoredHTTPGroup(group)
	if err != nil {
		return nil, err
	}
	queues, err := svc.db.GroupQueues(ctx, name)
	return queues, dbcall.Wrap("list the queues of a group", err)
}
