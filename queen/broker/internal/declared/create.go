package declared

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"queenmq/kafkawire"
	"queenmq/queen/admin"
	"queenmq/queen/internal/catalog"
	"queenmq/queen/queentype"
)

// Creator creates declared queues.
type Creator struct {
	Admin             admin.Caller
	DefaultPartitions int
	Log               *slog.Logger
}

// Create declares the queues, and logs how those that exist still differ. It changes none unless it accepts all.
// An unchanged declaration writes nothing, so that a broker starts on a full disk.
func (c Creator) Create(ctx context.Context, all []*Queue) error {
	var changed []*Queue
	var checked, created admin.TopicNames
	for _, d := range all {
		_, err := c.declare(ctx, d, &checked, true)
		if err == nil {
			changed = append(changed, d)
		} else if err := c.explain(ctx, d, err); err != nil {
			return d.wrap(err)
		}
	}
	for _, d := range changed {
		got, err := c.declare(ctx, d, &created, false)
		switch {
		case err != nil: // another broker may be starting too
			if err := c.explain(ctx, d, err); err != nil {
				return d.wrap(err)
			}
			continue
		case got.Converted:
			c.Log.InfoContext(ctx, "converted a declared queue that nobody had configured", "queue", d.name)
		case got.Redeclared != nil:
			c.Log.InfoContext(ctx, "changed a queue to match its declaration", "queue", d.name, "settings", got.Redeclared)
			if err := c.compare(ctx, d); err != nil {
				return d.wrap(err)
			}
		default:
			c.Log.InfoContext(ctx, "created a declared queue", "queue", d.name)
		}
		c.warn(ctx, "a declared queue has settings that conflict", d, catalog.OptionWarnings(&got.Queue))
	}
	return nil
}

// explain logs how an existing queue differs from its declaration. It returns err if that means anything else.
// A conflict does not stop the broker, because the command that resolves it needs one.
func (c Creator) explain(ctx context.Context, d *Queue, err error) error {
	switch {
	case errors.Is(err, queentype.ErrQueueConflict):
		c.Log.ErrorContext(ctx, "a queue contradicts its declaration, and is not changed", "queue", d.name, "error", err)
		return nil
	case errors.Is(err, queentype.ErrQueueExists):
		return c.compare(ctx, d)
	}
	return err
}

func (c Creator) declare(ctx context.Context, d *Queue, names *admin.TopicNames, dryRun bool) (queentype.Configured, error) {
	patch := d.patch
	patch.Merge, patch.Declare, patch.Validate, patch.IgnoreStorageLimit = true, true, dryRun, true
	patch.AsTopic, patch.Existing = d.topic, d.topic
	got, err := c.Admin.Configure(ctx, d.name, patch)
	if errors.Is(err, queentype.ErrInvalidConfig) { // Parse has accepted the settings, so the existing queue contradicts them
		return got, fmt.Errorf("%w: %w", queentype.ErrQueueConflict, err)
	}
	if !d.topic || !errors.Is(err, queentype.ErrUnknownQueue) {
		return got, err
	}
	topic := queentype.NewQueue{Name: d.name, Partitions: cmp.Or(d.partitions, c.DefaultPartitions), Options: d.options, Validate: dryRun, IgnoreStorageLimit: true}
	q, err := c.Admin.CreateQueue(ctx, admin.NewTopic{NewQueue: topic, Names: names})
	if err == nil && !dryRun {
		_, err = c.Admin.Configure(ctx, d.name, patch) // records the declaration
		if errors.Is(err, queentype.ErrQueueExists) {
			err = nil
		}
	}
	return queentype.Configured{Queue: q}, err
}

// compare logs the declared settings that the existing queue lacks.
func (c Creator) compare(ctx context.Context, d *Queue) error {
	q, err := c.Admin.AlterConfigs(ctx, d.name, nil) // reads it from PostgreSQL
	if err != nil {
		return err
	}
	configs, _ := kafkawire.TopicAdmin{}.Configs(&q)
	all, _ := kafkawire.TopicAdmin{}.Configs(&queentype.Queue{Fixed: true, Options: d.options})
	wanted := map[string]string{}
	for name := range d.configs {
		wanted[name] = all[name]
	}
	partitions := d.partitions
	if d.topic && !q.Fixed {
		partitions = max(partitions, 1)
	}
	c.warn(ctx, "a queue differs from its declaration, and is not changed", d, slices.Concat(
		catalog.PartitionDifference(&q, partitions), catalog.ConfigDifferences(&q, configs, wanted), catalog.OptionDifferences(&q, d.given, d.preset, c.readByKafka(ctx, d))))
	return nil
}

// readByKafka reports whether a Kafka group reads an existing queue, as far as that matters to its preset.
func (c Creator) readByKafka(ctx context.Context, d *Queue) bool {
	if d.preset == "" {
		return false
	}
	_, err := c.Admin.Configure(ctx, d.name, queentype.OptionsPatch{New: true, Validate: true})
	return errors.Is(err, catalog.ErrExistsForKafka)
}

func (c Creator) warn(ctx context.Context, message string, d *Queue, details []string) {
	for _, detail := range details {
		c.Log.WarnContext(ctx, message, "queue", d.name, "detail", detail)
	}
}
