package catalog

import (
	"context"
	"errors"
	"fmt"

	"github.com/google/uuid"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// TopicDefaults returns the values of the cluster-wide defaults by topic config name.
func (adm *Admin) TopicDefaults(ctx context.Context) (map[string]string, error) {
	defaults, err := adm.db.TopicDefaults(ctx)
	return defaults, dbcall.Wrap("read topic defaults", err)
}

// SetTopicDefaults changes cluster-wide defaults, by topic config name, for existing
// and future topics. A nil entry removes a default. The change is atomic.
func (adm *Admin) SetTopicDefaults(ctx context.Context, changes map[string]*queentype.TopicDefault) error {
	rows := make(map[string]*store.TopicDefault, len(changes))
	for name, d := range changes {
		if d == nil {
			rows[name] = nil
			continue
		}
		if err := d.Options.Apply(queentype.TopicOptions(), queentype.TopicOptions()).Validate(); err != nil {
			return err
		}
		rows[name] = &store.TopicDefault{Value: d.Value, Options: patchRow(d.Options), Builtin: patchRow(d.Builtin)}
	}
	call := uuid.Must(uuid.NewV7())
	err := adm.retrier.UntilKnown(ctx, func(ctx context.Context) error { return adm.db.SetTopicDefaults(ctx, call, rows) })
	if errors.Is(err, store.ErrSourceOrCompact) {
		return errInheritsCompaction
	}
	if err != nil {
		return dbcall.Wrap("set topic defaults", err)
	}
	adm.catalog.ownChanges.Add(1)
	return adm.catalog.reloadAll(ctx)
}

var errInheritsCompaction = fmt.Errorf("%w: a topic with queen.dedup.source=key cannot inherit log.cleanup.policy=compact; set cleanup.policy=delete on that topic", queentype.ErrInvalidConfig)

// reloadAll reads all cached queues again.
func (c *Catalog) reloadAll(ctx context.Context) error {
	c.loading.Lock()
	defer c.loading.Unlock()
	return c.reloadQueues(ctx, c.topics(), false)
}
