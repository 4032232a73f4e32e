// This file exposes internals to the tests in queen/internal/blackbox. Only tests may use it.

package outbox

import (
	"context"

	"queenmq/store"
)

func Route(ctx context.Context, svc *Service, rows ...store.OutboxRow) error {
	_, err := svc.route(ctx, store.OutboxEpoch{}, rows)
	return err
}
