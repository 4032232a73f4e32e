package httpapi

import (
	"context"
	"errors"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/access"
	"queenmq/queen/admin"
	"queenmq/queen/queentype"
)

// whileAllowed runs a read that may wait, and interrupts it once require fails. It checks once more afterwards, because data
// can arrive first.
func (g guard) whileAllowed(ctx context.Context, require func() error, read func(context.Context) error) error {
	check := func(*access.Image) error {
		if !g.Checker().Valid() {
			return access.ErrRevoked
		}
		return require()
	}
	if err := check(nil); err != nil {
		return err
	}
	ctx, stop := g.Checker().Watch(ctx, check)
	defer stop()
	err := read(ctx)
	if revoked := check(nil); revoked != nil {
		return revoked
	}
	return err
}

// untilExpiry shortens a wait so that it does not outlast the client's token.
func (g guard) untilExpiry(wait time.Duration) time.Duration {
	if g.client == nil || g.client.Expires.IsZero() {
		return wait
	}
	return max(0, min(wait, time.Until(g.client.Expires)))
}

func (g guard) Pop(ctx context.Context, r queentype.PopRequest) (batches []queentype.Popped, err error) {
	if r.Queue == "" && r.Queues == nil {
		if g.Exempt() {
			batches, err = g.popAsSuperuser(ctx, r)
			return g.withholdOnError(ctx, r, batches, err)
		}
		queues, err := g.consumableByLabel(ctx, &r)
		if err != nil {
			return nil, err
		}
		r.Among = &queues
	}
	r.Wait = g.untilExpiry(r.Wait)
	err = g.whileAllowed(ctx, func() error { return g.requirePop(&r) }, func(ctx context.Context) (err error) {
		batches, err = g.s.router.Pop(ctx, r)
		return err
	})
	return g.withholdOnError(ctx, r, batches, err)
}

// requirePop checks the permissions for each queue that a pop may read.
func (g guard) requirePop(r *queentype.PopRequest) error {
	switch {
	case r.Queue != "":
		return g.Require(admin.Consume, r.Queue, r.Group)
	case r.Among != nil && len(*r.Among) == 0:
		return g.Require(admin.UseGroup, "", r.Group)
	case r.Among != nil:
		return g.requireEach(admin.Consume, *r.Among, r.Group)
	}
	for _, q := range r.Queues {
		if err := g.Require(admin.Consume, q.Queue, q.Group); err != nil {
			return err
		}
	}
	return nil
}

func (g guard) requireEach(a admin.Action, queues []string, group string) error {
	for _, queue := range queues {
		if err := g.Require(a, queue, group); err != nil {
			return err
		}
	}
	return nil
}

// AckAndPop is Pop with acks. If it fails with nil results, nothing was acknowledged.
func (g guard) AckAndPop(ctx context.Context, acks []queentype.Ack, r queentype.PopRequest) (results []queentype.Acked, batches []queentype.Popped, err error) {
	popped, attempted := false, true
	results = callAllowed(acks, cursorOf,
		func(c groupPartition) error { return g.requireCursor(ctx, c) },
		func(allowed []queentype.Ack) []queentype.Acked {
			if len(allowed) == 0 {
				return nil
			}
			r.Acks, popped = &queentype.PopAcks{Acks: allowed}, true
			batches, err = g.Pop(ctx, r)
			if r.Acks.Results == nil { // the pop was refused
				attempted = false
				return make([]queentype.Acked, len(allowed))
			}
			return r.Acks.Results
		},
		func(err error) queentype.Acked { return queentype.Acked{Err: err} })
	if !popped {
		batches, err = g.Pop(ctx, r)
	}
	if !attempted {
		results = nil
	}
	return results, batches, err
}

// withholdOnError releases the batches of a pop whose client has lost its permission.
func (g guard) withholdOnError(ctx context.Context, r queentype.PopRequest, batches []queentype.Popped, err error) ([]queentype.Popped, error) {
	switch {
	case err == nil || len(batches) == 0:
		return batches, err
	case r.AutoAck: // already completed: withholding the messages would lose them
		return batches, nil
	default:
		g.s.router.Release(ctx, batches[0].LeaseID)
		return nil, err
	}
}

// popAsSuperuser pops by label from all queues, for as long as the client is a superuser.
func (g guard) popAsSuperuser(ctx context.Context, r queentype.PopRequest) ([]queentype.Popped, error) {
	ctx, stop := g.s.cfg.Access.Watch(ctx, func(image *access.Image) error {
		if !image.Superuser(g.client) {
			return access.ErrRevoked
		}
		return nil
	})
	defer stop()
	batches, err := g.s.router.Pop(ctx, r)
	if !g.Exempt() { // the pop's last attempt can outlast the watch on a shutdown, timeout or cut-off
		err = access.ErrRevoked
	}
	return batches, err
}

func (g guard) consumableByLabel(ctx context.Context, r *queentype.PopRequest) (names []string, err error) {
	all, err := g.s.engine.AllQueues(ctx)
	image := g.s.cfg.Access.Image() // not the checker, which would query for each pop
	for i := range all {
		q := &all[i]
		labelled := (r.Namespace == "" || r.Namespace == q.Options.Namespace) && (r.Task == "" || r.Task == q.Options.Task)
		if labelled && image.Allowed(g.client, access.Read, access.Topic(q.Name)) && g.Can(admin.Consume, q.Name, r.Group) {
			names = append(names, q.Name)
		}
	}
	return names, err
}

func (g guard) Fetch(ctx context.Context, r queentype.FetchRequest) (results []queentype.Fetched, err error) {
	queues := make([]string, len(r.Items))
	for i := range r.Items {
		queues[i] = r.Items[i].Queue
	}
	r.MaxWait = g.untilExpiry(r.MaxWait)
	err = g.whileAllowed(ctx, func() error { return g.requireEach(admin.ReadQueue, queues, "") }, func(ctx context.Context) (err error) {
		results, err = g.s.engine.Fetch(ctx, r)
		return err
	})
	return results, err
}

// groupPartition identifies the cursor that an ack moves.
type groupPartition struct {
	group     string
	partition int64
}

func cursorOf(a *queentype.Ack) groupPartition { return groupPartition{a.Group, a.PartitionID} }

func (g guard) requireCursor(ctx context.Context, c groupPartition) error {
	if err := g.Require(admin.UseGroup, "", c.group); err != nil {
		return err
	}
	return g.requirePartition(ctx, admin.Consume, c.partition, c.group)
}

func (g guard) Ack(ctx context.Context, acks []queentype.Ack) []queentype.Acked {
	return callAllowed(acks, cursorOf,
		func(c groupPartition) error { return g.requireCursor(ctx, c) },
		func(allowed []queentype.Ack) []queentype.Acked { return g.s.router.Ack(ctx, allowed) },
		func(err error) queentype.Acked { return queentype.Acked{Err: err} })
}

func (g guard) Extend(ctx context.Context, lease uuid.UUID, by time.Duration) (queentype.Extended, error) {
	if g.Exempt() {
		return g.s.engine.Extend(ctx, lease, by)
	}
	group, partitions, err := g.s.engine.LeaseScope(ctx, lease)
	if err != nil {
		return queentype.Extended{}, err
	}
	for _, id := range partitions {
		if err := g.Require(admin.UseGroup, "", groupOf(group)); err != nil {
			return queentype.Extended{}, access.Redact(err, "the group of this lease")
		}
		// The lease stays valid in its other partitions if one queue has been deleted.
		if err := g.requirePartition(ctx, admin.Consume, id, groupOf(group)); err != nil && !errors.Is(err, queentype.ErrUnresolvable) {
			return queentype.Extended{}, err
		}
	}
	return g.s.engine.Extend(ctx, lease, by)
}

func (g guard) Changed(ctx context.Context, queries []queentype.ChangesQuery) (time.Time, []queentype.Changes, error) {
	for _, q := range queries {
		if err := g.requireQueue(admin.DescribeQueue, q.Queue); err != nil {
			return time.Time{}, nil, err
		}
	}
	return g.s.engine.Changed(ctx, queries)
}
