package catalog

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// Routing holds what the writer needs to choose partitions, all from one version of the queue's row.
type Routing struct {
	Count        int       // partitions of a topic; 0 for an HTTP queue
	FormerCounts []int     // the count before each growth
	GrownAt      time.Time // of the last one, by the database's clock
	AutoCreated  bool      // ConvertUnusedTopic may still change the topic

	version  int64 // the catalog version of that row
	placed   placement
	stated   hashSet // the hash that the option keyHash names, or none
	enforced bool    // see EnforcesHash

	// GrowthAge is a lower bound on the seconds since the last growth, by the database's clock.
	GrowthAge atomic.Int64
}

func routingOf(row *store.QueueRow, d *queentype.Queue) *Routing {
	if !row.Fixed {
		return &Routing{}
	}
	return &Routing{
		Count: row.Partitions, FormerCounts: row.FormerCounts, GrownAt: row.GrownAt, AutoCreated: row.AutoCreated,
		version: row.Version, placed: placementOf(&row.KeyPlacement), stated: hashesNamed(d.Options.KeyHash()), enforced: EnforcesHash(d),
	}
}

// PrepareFirstID gives a topic the default dedup window, unless somebody has set one.
func (c *Catalog) PrepareFirstID(ctx context.Context, q *Queue) error {
	if err := c.Retry(ctx, func(ctx context.Context) error {
		return c.db.PrepareFirstID(ctx, q.ID, queentype.DefaultDedupWindowSeconds)
	}); err != nil {
		return dbcall.Wrap("set the default dedup window", err)
	}
	return c.ReloadNamed(ctx, q.Name())
}

// autoCreatedOptions returns the stored options of a topic that a lookup has created.
func autoCreatedOptions() store.QueueOptions {
	o := optionsRow(queentype.TopicOptions())
	o.Configs = map[string]string{} // the column is not nullable
	return o
}

// KnownWritten reports whether this broker has seen a record in one of the queue's listed partitions.
func (q *Queue) KnownWritten() bool {
	return slices.ContainsFunc(q.listed(), func(p *Partition) bool { return p.Watermarks().Next > 0 })
}

// ConvertUnusedTopic turns an auto-created topic into a queue that has the named partition, unless it has
// been configured or written to. Otherwise a mere lookup would make every push with a partition name fail.
func (c *Catalog) ConvertUnusedTopic(ctx context.Context, q *Queue, partition string) error {
	if err := c.Retry(ctx, func(ctx context.Context) error {
		return c.db.ConvertUnusedTopic(ctx, q.ID, partition, autoCreatedOptions())
	}); err != nil {
		return dbcall.Wrap("turn an unused topic into a queue", err)
	}
	return c.ReloadNamed(ctx, q.Name())
}

// ReloadNamed reloads a queue if it is cached. A deleted queue is evicted without an error.
func (c *Catalog) ReloadNamed(ctx context.Context, name string) error {
	if q := c.Cached(queentype.QueueRef{Name: name}); q != nil {
		if err := c.Reload(ctx, q); !errors.Is(err, queentype.ErrUnknownQueue) {
			return err
		}
	}
	return nil
}
