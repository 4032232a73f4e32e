package catalog

import (
	"context"
	"errors"
	"fmt"

	"github.com/google/uuid"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/model"
	"queenmq/queen/internal/queueopt"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// Configure creates the queue or changes its options, under its row lock.
func (adm *Admin) Configure(ctx context.Context, name string, p queentype.OptionsPatch) (queentype.Configured, error) {
	if err := model.ValidateName("queue", name); err != nil {
		return queentype.Configured{}, err
	}
	if p.Unordered != nil && !*p.Unordered {
		if p.KeyOrder != nil && *p.KeyOrder {
			return queentype.Configured{}, fmt.Errorf("%w: order=key disagrees with ordered=true; set only one", model.ErrInvalidConfig)
		}
		p.KeyOrder = new(false)
	}
	if p.Validate || p.Existing || p.New {
		// Validating against the current options lets the error name their values. The SQL call
		// checks again under the lock.
		c, err := adm.preview(ctx, name, p)
		if err != nil || p.Validate {
			return c, err
		}
	} else if err := standaloneOptions(p).Validate(); err != nil {
		return queentype.Configured{}, err
	}
	options := p.Apply(queueopt.DefaultOptions(), queueopt.DefaultOptions())
	level, feature := requiredLevel(&options)
	patch := patchRow(p)
	patch.Level = level
	mode := store.ConfigureReplace
	switch {
	case p.Existing:
		mode = store.ConfigureExisting
	case p.Merge:
		mode = store.ConfigureMerge
	}
	call := uuid.Must(uuid.NewV7())
	var row, before store.QueueRow
	var created bool
	epoch := adm.db.Incarnation().Epoch
	err := adm.retrier.UntilKnown(ctx, func(ctx context.Context) (err error) {
		if p.New {
			row, err = adm.db.CreateQueue(ctx, call, store.NewQueue{Name: name, QueueOptions: optionsRow(options), Level: level})
			before.QueueOptions, created = store.DefaultQueueOptions(), true
			return err
		}
		row, before, created, err = adm.db.Configure(ctx, call, name, patch, mode)
		return err
	})
	switch {
	case errors.Is(err, store.ErrSourceNeedsWindow):
		return queentype.Configured{}, fmt.Errorf("%w: queue %q has a deduplication source, which requires a deduplication window above 0", model.ErrInvalidConfig, name)
	case errors.Is(err, store.ErrSourceOrCompact):
		return queentype.Configured{}, model.ErrKeySourceWithCompaction
	case errors.Is(err, store.ErrTopicKeepsPartitions):
		return queentype.Configured{}, topicKeepsPartitionsError(name)
	case errors.Is(err, store.ErrOlderBroker):
		return queentype.Configured{}, dbcall.OlderBrokerError(feature)
	case errors.Is(err, store.ErrExists):
		return queentype.Configured{}, fmt.Errorf("%w: %q", model.ErrQueueExists, name)
	case errors.Is(err, store.ErrNotFound):
		return queentype.Configured{}, UnknownQueueError(queentype.QueueRef{Name: name})
	case err != nil:
		return queentype.Configured{}, dbcall.Wrap("configure", err)
	}
	adm.catalog.ownChanges.Add(1)
	adm.catalog.update(ctx, epoch, row)
	return queentype.Configured{Queue: describeRow(row), Before: describeRow(before).Options, Created: created}, nil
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

// requiredLevel returns the feature level at which every broker enforces the options, and names an
// option that needs it.
func requiredLevel(options *queentype.QueueOptions) (level store.FeatureLevel, feature string) {
	for _, o := range queueopt.Options {
		if o.Level > level && !o.FieldOf(options).IsZero() {
			level, feature = o.Level, "the option "+o.Name
		}
	}
	if options.KeyOrder { // its other values need less
		feature = "order=key"
	}
	return level, feature
}

// topicKeepsPartitionsError refuses deleteIdlePartitionsSeconds on a topic.
func topicKeepsPartitionsError(name string) error {
	return fmt.Errorf("%w: deleteIdlePartitionsSeconds cannot apply to %q, which is a Kafka topic with a fixed set of partitions; "+
		"use a queue that a push or /api/v1/configure has created", model.ErrInvalidConfig, name)
}

// standaloneOptions applies p to the defaults for validation. In a merge, a rule that
// spans two options may depend on a stored value, so those rules are left to SQL.
func standaloneOptions(p queentype.OptionsPatch) queentype.QueueOptions {
	o := p.Apply(queueopt.DefaultOptions(), queueopt.DefaultOptions())
	if p.Merge && p.DedupSource == nil {
		o.DedupSource = model.DedupSourceNone
	}
	if p.Merge && p.CleanupCompact == nil {
		o.CleanupCompact = false
	}
	if p.Merge && p.DedupWindowSeconds == nil {
		o.DedupWindowSeconds = model.DefaultDedupWindowSeconds
	}
	return o
}

// preview applies p to the stored options and validates the result without saving it.
func (adm *Admin) preview(ctx context.Context, name string, p queentype.OptionsPatch) (queentype.Configured, error) {
	rows, err := adm.db.Queues(ctx, []string{name}, nil)
	if err != nil {
		return queentype.Configured{}, dbcall.Wrap("look up queue", err)
	}
	c := queentype.Configured{Queue: queentype.Queue{Name: name, Options: queueopt.DefaultOptions()}, Created: len(rows) == 0}
	if !c.Created && p.New {
		return queentype.Configured{}, fmt.Errorf("%w: %q", model.ErrQueueExists, name)
	} else if !c.Created {
		c.Queue = describeRow(rows[0])
	} else if p.Existing {
		return queentype.Configured{}, UnknownQueueError(queentype.QueueRef{Name: name})
	}
	c.Before = c.Queue.Options
	c.Queue.Options = p.Apply(c.Before, queueopt.DefaultOptions())
	if c.Queue.Fixed && c.Queue.Options.DeleteIdlePartitionsSeconds > 0 {
		return c, topicKeepsPartitionsError(name)
	}
	return c, c.Queue.Options.Validate()
}
