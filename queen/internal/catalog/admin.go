package catalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"

	"github.com/google/uuid"

	"queenmq/queen/internal/cluster"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/storagelimit"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// AdminConfig holds the dependencies of an Admin.
type AdminConfig struct {
	DB           *store.DB           // stores the queues
	Retrier      *dbcall.Retrier     // retries writes with an unknown outcome
	Brokers      *cluster.Registry   // tells whether a deletion must wait for other brokers
	Catalog      *Catalog            // updated after each change
	ReleaseQueue func(*Queue)        // frees the state of a deleted queue that was already evicted
	Keys         *KeyPlacer          // tells whether a topic can keep order by key
	Storage      *storagelimit.Guard // admits new topics and partitions
}

// Admin creates, describes, configures and deletes queues. It is safe for concurrent use.
type Admin struct {
	db           *store.DB
	retrier      *dbcall.Retrier
	brokers      *cluster.Registry
	catalog      *Catalog
	releaseQueue func(*Queue)
	storage      *storagelimit.Guard
	keys         *KeyPlacer
}

// NewAdmin returns an Admin for cfg.Catalog.
func NewAdmin(cfg AdminConfig) *Admin {
	return &Admin{
		db:           cfg.DB,
		keys:         cfg.Keys,
		retrier:      cfg.Retrier,
		brokers:      cfg.Brokers,
		catalog:      cfg.Catalog,
		releaseQueue: cfg.ReleaseQueue,
		storage:      cfg.Storage,
	}
}

// Queues describes queues, with one result per ref, in order. The partition counts and options include the
// changes at other brokers, unless PostgreSQL is slow.
func (adm *Admin) Queues(ctx context.Context, refs []queentype.QueueRef) ([]queentype.QueueAnswer, error) {
	if err := adm.catalog.SyncDeletions(ctx); err != nil {
		return nil, err
	}
	qs, err := adm.catalog.LookUp(ctx, refs)
	if err != nil {
		return nil, err
	}
	if !adm.brokers.Alone() {
		adm.catalog.reloadChanged(ctx, qs)
	}
	out := make([]queentype.QueueAnswer, len(refs))
	for i, q := range qs {
		if q == nil {
			out[i].Err = UnknownQueueError(refs[i])
		} else {
			out[i].Queue = q.Describe()
		}
	}
	return out, nil
}

// CurrentQueue describes a queue as PostgreSQL has it, and fails if it cannot read that. Use it to derive a
// change from the queue's options.
func (adm *Admin) CurrentQueue(ctx context.Context, name string) (queentype.Queue, error) {
	if err := adm.catalog.SyncDeletions(ctx); err != nil {
		return queentype.Queue{}, err
	}
	if err := adm.catalog.ReloadNamed(ctx, name); err != nil {
		return queentype.Queue{}, err
	}
	ref := queentype.QueueRef{Name: name}
	qs, err := adm.catalog.LookUp(ctx, []queentype.QueueRef{ref})
	switch {
	case err != nil:
		return queentype.Queue{}, err
	case qs[0] == nil:
		return queentype.Queue{}, UnknownQueueError(ref)
	}
	return qs[0].Describe(), nil
}

// partitionBytes is about the space of an empty partition.
const partitionBytes = 256

// CreateQueue creates a queue with a fixed set of partitions, like a Kafka topic.
func (adm *Admin) CreateQueue(ctx context.Context, n queentype.NewQueue) (queentype.Queue, error) {
	if err := queentype.ValidateName("queue", n.Name); err != nil {
		return queentype.Queue{}, err
	}
	if n.Partitions < 1 {
		return queentype.Queue{}, fmt.Errorf("%w: %d, must be at least 1", queentype.ErrInvalidPartitions, n.Partitions)
	}
	if reflect.ValueOf(n.Options).IsZero() {
		n.Options = queentype.TopicOptions()
	} else if n.Options.DedupSource == "" && n.Options.MaxMessageBytes == 0 {
		// Defaults cannot fill the gaps, because 0 is a valid retention, for example.
		return queentype.Queue{}, fmt.Errorf("%w: only some options are set; start from queen.TopicOptions(), or leave all of them zero", queentype.ErrInvalidConfig)
	}
	queentype.MarkChosen(&n.Options)
	if err := n.Options.Validate(); err != nil {
		return queentype.Queue{}, err
	}
	if n.Options.DeleteIdlePartitionsSeconds > 0 {
		return queentype.Queue{}, topicKeepsPartitionsError(n.Name)
	}
	var noSpace error
	if !n.Validate && !n.IgnoreStorageLimit {
		noSpace = adm.storage.Admit(ctx, n.Name, n.Partitions*partitionBytes, nil)
	}
	if n.Validate || noSpace != nil { // an application that declares its topics at each start must still start
		a, err := adm.Queues(ctx, []queentype.QueueRef{{Name: n.Name}})
		if err != nil {
			return queentype.Queue{}, err
		}
		if a[0].Err == nil {
			return queentype.Queue{}, fmt.Errorf("%w: %q", queentype.ErrQueueExists, n.Name)
		}
		return queentype.Queue{Name: n.Name, Partitions: n.Partitions, Fixed: true, Options: n.Options}, noSpace
	}
	call := uuid.Must(uuid.NewV7())
	var row store.QueueRow
	err := adm.retrier.UntilKnown(ctx, func(ctx context.Context) (err error) {
		row, err = adm.db.CreateQueue(ctx, call, store.NewQueue{
			Name: n.Name, Partitions: n.Partitions, Fixed: true, AutoCreated: n.AutoCreated,
			QueueOptions: optionsRow(n.Options),
		})
		return err
	})
	if errors.Is(err, store.ErrSourceOrCompact) {
		return queentype.Queue{}, errInheritsCompaction
	}
	if errors.Is(err, store.ErrExists) {
		return queentype.Queue{}, fmt.Errorf("%w: %q", queentype.ErrQueueExists, n.Name)
	}
	if err != nil {
		return queentype.Queue{}, dbcall.Wrap("create queue", err)
	}
	return describeRow(row), nil
}

// Inbound counts what a deletion of the queue would delete besides its messages.
func (adm *Admin) Inbound(ctx context.Context, name string) (queentype.Inbound, error) {
	if err := queentype.ValidateName("queue", name); err != nil {
		return queentype.Inbound{}, err
	}
	counts, err := adm.db.CountInbound(ctx, name, queentype.InboundCountMax)
	if err != nil {
		return queentype.Inbound{}, dbcall.Wrap("count timers and outbox rows", err)
	}
	return queentype.Inbound(counts), nil
}

// DeleteQueue deletes the queue's timers and outbox rows, and frees the name. The other rows are removed in the background. It works
// even when the database disk is full. Once it has returned, no broker that can reach the
// database serves the queue.
func (adm *Admin) DeleteQueue(ctx context.Context, ref queentype.QueueRef) (queentype.Queue, error) {
	a := adm.DeleteQueues(ctx, []queentype.QueueRef{ref})[0]
	return a.Queue, a.Err
}

// DeleteQueues is DeleteQueue for several queues, with one result per ref. It waits
// for the caches of other brokers only once.
func (adm *Admin) DeleteQueues(ctx context.Context, refs []queentype.QueueRef) []queentype.QueueAnswer {
	out := make([]queentype.QueueAnswer, len(refs))
	for i, ref := range refs {
		out[i].Queue, out[i].Err = adm.deleteByRef(ctx, ref)
		if err := out[i].Err; errors.Is(err, queentype.ErrUnknownQueue) || errors.Is(err, queentype.ErrUnknownQueueID) {
			out[i].Err = cmp.Or(adm.retrier.AwaitStandby(ctx), err) // an earlier attempt may have deleted it
		}
	}
	if slices.ContainsFunc(out, func(a queentype.QueueAnswer) bool { return a.Err == nil }) {
		adm.AwaitChecks(ctx)
	}
	return out
}

// inboundLockWaitsMax lets a deletion wait about five seconds for timers and outbox rows that are locked.
const inboundLockWaitsMax = 20

func (adm *Admin) deleteByRef(ctx context.Context, ref queentype.QueueRef) (queentype.Queue, error) {
	for lockWaits := 0; ; {
		q, err := adm.catalog.QueueUnchecked(ctx, ref)
		if err != nil {
			return queentype.Queue{}, err
		}
		deleted, err := adm.deleteQueue(ctx, q)
		remains, locked := errors.Is(err, store.ErrInboundRemains), errors.Is(err, store.ErrInboundLocked)
		switch {
		case remains && ctx.Err() != nil:
			return queentype.Queue{}, fmt.Errorf("%w: only some of the queue's timers and outbox rows are deleted; retry to go on", queentype.ErrTimedOut)
		case locked && (lockWaits == inboundLockWaitsMax || ctx.Err() != nil):
			return queentype.Queue{}, fmt.Errorf("%w: a timer or outbox row of the queue is locked by an open transaction; others may be deleted already, so retry when that has ended", queentype.ErrUnavailable)
		case remains:
		case locked:
			lockWaits++
		case errors.Is(err, store.ErrNotFound) && ref.Name != "":
			// Another broker deleted the cached queue, and a new queue may have its name. The stale
			// entry is gone now, so look the name up again.
		case errors.Is(err, store.ErrNotFound):
			return queentype.Queue{}, UnknownQueueError(ref)
		case err != nil:
			return queentype.Queue{}, dbcall.Wrap("delete queue", err)
		default:
			return deleted, nil
		}
	}
}

// deleteQueue deletes q by id and evicts it. It returns store.ErrNotFound if q does not
// exist.
func (adm *Admin) deleteQueue(ctx context.Context, q *Queue) (queentype.Queue, error) {
	call := uuid.Must(uuid.NewV7())
	var row store.QueueRow
	outcomeUnknown := false
	err := adm.retrier.UntilKnown(ctx, func(ctx context.Context) (err error) {
		row, err = adm.db.DeleteQueue(ctx, call, q.ID)
		outcomeUnknown = outcomeUnknown || errors.Is(err, store.ErrOutcomeUnknown)
		return err // after an unknown outcome, it also repeats a call that leaves timers or outbox rows
	})
	if errors.Is(err, store.ErrInboundRemains) || errors.Is(err, store.ErrInboundLocked) {
		return queentype.Queue{}, err
	}
	if err == nil || errors.Is(err, store.ErrNotFound) {
		adm.catalog.ownChanges.Add(1)
		adm.catalog.remove(q.Topic)
		wasDeleted := q.Deleted.Swap(true)
		if !wasDeleted { // it had left the cache already
			adm.releaseQueue(q)
		}
	} else {
		adm.catalog.Invalidate(q) // the deletion may have committed
	}
	if errors.Is(err, store.ErrNotFound) && outcomeUnknown { // an earlier attempt deleted it, and the tombstone is gone
		return *q.Desc.Load(), nil
	}
	if err != nil {
		return queentype.Queue{}, err
	}
	return describeRow(row), nil
}

// Partitions reads a page of partitions and their watermarks from PostgreSQL, starting at
// number from. limit defaults to, and is capped at, LagPageMax. next is the start of the
// following page, or 0 after the last page.
func (adm *Admin) Partitions(ctx context.Context, name string, from, limit int) (page []queentype.Partition, next int, err error) {
	q, err := adm.catalog.Queue(ctx, queentype.QueueRef{Name: name})
	if err != nil {
		return nil, 0, err
	}
	if limit <= 0 || limit > queentype.LagPageMax {
		limit = queentype.LagPageMax
	}
	rows, err := adm.db.PartitionPage(ctx, q.ID, min(from, math.MaxInt32), limit+1) // the extra row detects a next page
	if err != nil {
		return nil, 0, dbcall.Wrap("list partitions", err)
	}
	if len(rows) > limit {
		rows, next = rows[:limit], rows[limit].Number
	}
	page = make([]queentype.Partition, len(rows))
	for i, r := range rows {
		page[i] = queentype.Partition{ID: r.ID, Number: r.Number, Name: r.Name, LogStart: r.LogStart, LogEnd: r.NextOffset}
	}
	return page, next, nil
}

// AddPartitions grows a Kafka topic to count partitions. With validate it is a dry run. It
// returns ErrInvalidPartitions if count is not an increase, and ErrInvalidRequest for an
// HTTP queue, whose partitions are created on first use.
func (adm *Admin) AddPartitions(ctx context.Context, name string, count int, validate bool) (queentype.Queue, error) {
	return adm.addPartitions(ctx, name, count, validate, false)
}

// GrowMirror is AddPartitions for a mirror, which follows its source.
func (adm *Admin) GrowMirror(ctx context.Context, name string, count int) (queentype.Queue, error) {
	return adm.addPartitions(ctx, name, count, false, true)
}

func (adm *Admin) addPartitions(ctx context.Context, name string, count int, validate, mirror bool) (queentype.Queue, error) {
	rows, err := adm.db.Queues(ctx, []string{name}, nil)
	if err != nil {
		return queentype.Queue{}, dbcall.Wrap("look up queue", err)
	}
	if len(rows) == 0 {
		return queentype.Queue{}, UnknownQueueError(queentype.QueueRef{Name: name})
	}
	if rows[0].Mirrored && !mirror {
		return queentype.Queue{}, queentype.MirroredError(name)
	}
	row, added := rows[0], rows[0].Fixed && rows[0].Partitions < count
	if added && !validate {
		if err := adm.storage.Admit(ctx, name, (count-row.Partitions)*partitionBytes, nil); err != nil {
			return queentype.Queue{}, err
		}
		call := uuid.Must(uuid.NewV7())
		err = adm.retrier.UntilKnown(ctx, func(ctx context.Context) (err error) {
			row, added, err = adm.db.AddPartitions(ctx, call, rows[0].ID, count)
			return err
		})
		if errors.Is(err, store.ErrNotFound) {
			return queentype.Queue{}, UnknownQueueError(queentype.QueueRef{Name: name})
		}
		if err != nil {
			return queentype.Queue{}, dbcall.Wrap("add partitions", err)
		}
	}
	switch {
	case !row.Fixed:
		return queentype.Queue{}, fmt.Errorf("%w: %q is an HTTP queue; add a partition by pushing a message to it", queentype.ErrInvalidRequest, name)
	case !added:
		if err := adm.retrier.AwaitStandby(ctx); err != nil { // an earlier attempt may have added them
			return queentype.Queue{}, err
		}
		return queentype.Queue{}, fmt.Errorf("%w: %q has %d partitions, %d would not be an increase", queentype.ErrInvalidPartitions, name, row.Partitions, count)
	}
	adm.catalog.ownChanges.Add(1)
	if q := adm.catalog.Cached(queentype.QueueRef{Name: name}); q != nil && !validate {
		if err := adm.catalog.Reload(ctx, q); err != nil {
			return queentype.Queue{}, err
		}
	}
	return describeRow(row), nil
}

// QueueExists reports whether a queue exists. It sees every deletion that any broker
// acknowledged before the call.
func (adm *Admin) QueueExists(ctx context.Context, name string) (bool, error) {
	if err := adm.catalog.SyncDeletions(ctx); err != nil {
		return false, err
	}
	found, err := adm.catalog.LookUp(ctx, []queentype.QueueRef{{Name: name}})
	return err == nil && found[0] != nil, err
}

// QueueOfPartition returns the name of the queue that a partition id belongs to, or
// ErrUnresolvable. The name never changes.
func (adm *Admin) QueueOfPartition(ctx context.Context, id int64) (string, error) {
	queue, _, _, err := adm.db.PartitionPlace(ctx, id)
	if errors.Is(err, store.ErrNotFound) {
		return "", fmt.Errorf("%w: there is no partition %d", queentype.ErrUnresolvable, id)
	}
	return queue, dbcall.Wrap("find partition", err)
}
