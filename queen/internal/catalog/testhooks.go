// This file exposes internals to the tests in queen/internal/blackbox. Only tests may use it.

package catalog

import "context"

const LookupBatchSize = lookupBatchSize

func (c *Catalog) Refresh(ctx context.Context) error { return c.Sync(ctx) }
