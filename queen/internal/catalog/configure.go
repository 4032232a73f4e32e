package catalog

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/google/uuid"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// Configure creates the queue or changes its options, under its row lock.
func (adm *Admin) Configure(ctx context.Context, name string, p queentype.OptionsPatch) (queentype.Configured, error) {
	return adm.Reconfigure(ctx, name, p, func(*queentype.Queue) (queentype.OptionsPatch, error) { return p, nil })
}

// Reconfigure is Configure for a patch that depends on the queue's options. request says whether the queue must exist,
// must be new or is declared, and derive returns the patch for the queue as it is stored. SQL applies that under the
// queue's row lock only if the options are still the same, and otherwise derive is called again.
func (adm *Admin) Reconfigure(
	ctx context.Context, name string, request queentype.OptionsPatch, derive func(*queentype.Queue) (queentype.OptionsPatch, error),
) (queentype.Configured, error) {
	if err := queentype.ValidateName("queue", name); err != nil {
		return queentype.Configured{}, err
	}
	for {
		c, err := adm.tryConfigure(ctx, name, &request, derive)
		if !errors.Is(err, errTargetChanged) {
			return c, err
		}
	}
}

func (adm *Admin) tryConfigure(
	ctx context.Context, name string, request *queentype.OptionsPatch, derive func(*queentype.Queue) (queentype.OptionsPatch, error),
) (queentype.Configured, error) {
	t, err := adm.findTarget(ctx, name, request)
	if err != nil {
		return queentype.Configured{}, err
	}
	current := t.describe()
	p, err := derive(&current)
	if err != nil {
		return queentype.Configured{}, err
	}
	c := queentype.Configured{Queue: current, Before: current.Options, Created: t.isNew(), Converted: t.converts}
	redeclared := request.Declare && !t.isNew() && !t.converts
	if request.Declare {
		t.declared = t.declaredAfter(request)
	}
	if redeclared {
		if maps.Equal(t.declared, t.Queue.Declared) {
			return queentype.Configured{}, t.existsError()
		}
		c.Redeclared, err = t.redeclare(request, &p, &current)
		if err != nil {
			return queentype.Configured{}, err
		}
	}
	base := current.Options
	if !p.Merge && !p.Existing {
		base = queentype.DefaultOptions()
	}
	patch := p.Complete(&base)
	RecordScope(&patch)
	if HasHistory(&current, t.ReadByKafka) {
		KeepHistory(&patch, &current)
	}
	c.Queue.Options = patch.Apply(c.Before, queentype.DefaultOptions())
	// A declaration that repeats the queue's order must not fail for a group that it has never covered.
	t.checksOrder = t.Queue.ID != 0 && p.Order != nil && !p.Converting && (!redeclared || slices.Contains(c.Redeclared, "order"))
	err = validateQueue(&c.Queue)
	if err == nil {
		err = adm.keys.checkKeyOrder(ctx, &c.Before, &c.Queue)
	}
	if err == nil {
		err = adm.checkOrder(ctx, &t, &p, c.Queue.Options.Order)
	}
	if err != nil || p.Validate {
		return c, err
	}
	if t.Queue.ID == 0 && !request.IgnoreStorageLimit {
		if err := adm.storage.Admit(ctx, name, 0, nil); err != nil {
			return queentype.Configured{}, err
		}
	}
	stored, err := adm.storeOptions(ctx, &t, patch)
	if err == nil && redeclared && c.Redeclared == nil {
		return queentype.Configured{}, t.existsError()
	}
	stored.Redeclared = c.Redeclared
	return stored, err
}

// checkOrder refuses an order that the queue's groups would not follow. SQL repeats the check under its lock.
func (adm *Admin) checkOrder(ctx context.Context, t *target, p *queentype.OptionsPatch, order string) error {
	if !t.checksOrder {
		return nil
	}
	unordered, byKey := orderRow(order)
	count, err := adm.db.CountMisorderedGroups(ctx, t.Queue.ID, unordered, byKey)
	if err != nil || count == 0 {
		return dbcall.Wrap("check the order of the queue's groups", err)
	}
	groups := "a group that does"
	if count > 1 {
		groups = fmt.Sprint(count, " groups that do")
	}
	q := describeRow(t.Queue)
	return fmt.Errorf("%w: %q has %s not read it with order=%s, so nothing was changed. To convert the queue and its groups, which keep their positions, run: %s",
		queentype.ErrQueueConflict, q.Name, groups, order, ConvertCommand(&q, p))
}

// errTargetChanged means that another change came first. Nothing was stored.
var errTargetChanged = errors.New("the queue has changed")

// target is the queue that Configure changes.
type target struct {
	Queue       store.QueueRow // has ID 0 and the default options if the queue is missing
	Unused      bool           // an auto-created topic, which the change treats as a missing queue
	ReadByKafka bool

	converts    bool              // a declaration takes over a queue that nobody has configured
	declared    map[string]string // the new value of Queue.Declared; nil unless the change is a declaration
	checksOrder bool              // the groups must have the new order
}

func (t *target) existsError() error {
	if t.ReadByKafka {
		return fmt.Errorf("%w: %q", ErrExistsForKafka, t.Queue.Name)
	}
	return fmt.Errorf("%w: %q", queentype.ErrQueueExists, t.Queue.Name)
}

func (t *target) isNew() bool { return t.Queue.ID == 0 || t.Unused }

// describe returns the queue to which the patch applies.
func (t *target) describe() queentype.Queue {
	q := describeRow(t.Queue)
	if t.isNew() || t.converts && q.Fixed {
		q.Fixed, q.Options = false, queentype.DefaultOptions()
	}
	return q
}

// intentAfter returns the queue's intent once it has the patch.
func (t *target) intentAfter(p *queentype.OptionsPatch) store.Intent {
	switch {
	case !t.isNew() && t.Queue.Intent != store.IntentUnstated:
		return t.Queue.Intent
	case namesAnything(p):
		return store.IntentStated
	}
	return store.IntentUnstated
}

// findTarget reads a queue from PostgreSQL, and checks that it exists or is new if p requires that.
func (adm *Admin) findTarget(ctx context.Context, name string, p *queentype.OptionsPatch) (target, error) {
	found, err := adm.db.QueueToConfigure(ctx, name, autoCreatedOptions())
	switch missing := errors.Is(err, store.ErrNotFound); {
	case missing && p.Existing:
		return target{}, UnknownQueueError(queentype.QueueRef{Name: name})
	case missing:
		return target{Queue: store.QueueRow{Name: name, QueueOptions: store.DefaultQueueOptions()}}, nil
	case err != nil:
		return target{}, dbcall.Wrap("look up queue", err)
	}
	// A request that cannot create a queue means the topic.
	t := target{Queue: found.Queue, Unused: found.Unused && !p.Existing, ReadByKafka: found.ReadByKafka}
	switch {
	case t.Unused:
	case p.Declare:
		err = adm.checkDeclaration(ctx, &t, p)
	case p.New:
		err = t.existsError()
	}
	return t, err
}

func validateQueue(q *queentype.Queue) error {
	if q.Fixed && q.Options.DeleteIdlePartitionsSeconds > 0 {
		return topicKeepsPartitionsError(q.Name)
	}
	return q.Options.Validate()
}

// storeOptions applies a valid patch, or returns errTargetChanged.
func (adm *Admin) storeOptions(ctx context.Context, t *target, p queentype.OptionsPatch) (queentype.Configured, error) {
	name, options := t.Queue.Name, p.Apply(queentype.DefaultOptions(), queentype.DefaultOptions())
	patch := patchRow(p)
	patch.Seen, patch.Intent, patch.Declared, patch.CheckOrder = &t.Queue, t.intentAfter(&p), t.declared, t.checksOrder
	mode := store.ConfigureReplace
	switch {
	case t.Unused:
		mode = store.ConfigureUnused
	case t.converts && t.Queue.Fixed:
		mode = store.ConfigureConvert
	case p.Merge || p.Existing:
		mode = store.ConfigureMerge
	}
	call := uuid.Must(uuid.NewV7())
	var row store.QueueRow
	var created bool
	epoch := adm.db.Incarnation().Epoch
	err := adm.retrier.UntilKnown(ctx, func(ctx context.Context) (err error) {
		if (p.New || p.Declare) && t.Queue.ID == 0 {
			row, err = adm.db.CreateQueue(ctx, call, store.NewQueue{Name: name, QueueOptions: optionsRow(options), Intent: patch.Intent, Declared: t.declared})
			created = true
			return err
		}
		row, _, created, err = adm.db.Configure(ctx, call, name, patch, mode)
		return err
	})
	switch {
	case errors.Is(err, store.ErrSourceOrCompact): // only SQL applies the cluster-wide defaults
		return queentype.Configured{}, queentype.ErrKeySourceWithCompaction
	case errors.Is(err, store.ErrExists), errors.Is(err, store.ErrNotFound):
		return queentype.Configured{}, errTargetChanged
	case err != nil:
		return queentype.Configured{}, dbcall.Wrap("configure", err)
	}
	adm.catalog.ownChanges.Add(1)
	adm.catalog.update(ctx, epoch, row)
	return queentype.Configured{Queue: describeRow(row), Before: t.describe().Options, Created: created || t.Unused, Converted: t.converts}, nil
}

// update applies the row that a change returned, if the queue is cached. It waits for a load in
// flight, which may have read the queue before the change. epoch is the database epoch in which the
// change began.
func (c *Catalog) update(ctx context.Context, epoch int32, row store.QueueRow) {
	c.loading.Lock()
	defer c.loading.Unlock()
	switch q := c.Cached(queentype.QueueRef{TopicID: row.TopicID}); {
	case q == nil:
	case epoch != c.epoch || epoch != c.db.Incarnation().Epoch:
		c.Invalidate(q) // versions of different epochs do not tell which row is newer
	default:
		_, _ = c.loadInto(ctx, q, row) // only reading new partitions can fail, and the next refresh repeats that
	}
}

// topicKeepsPartitionsError refuses deleteIdlePartitionsSeconds on a topic.
func topicKeepsPartitionsError(name string) error {
	return fmt.Errorf("%w: deleteIdlePartitionsSeconds cannot apply to %q, which is a Kafka topic with a fixed set of partitions; "+
		"use a queue that a push or /api/v1/configure has created", queentype.ErrInvalidConfig, name)
}
