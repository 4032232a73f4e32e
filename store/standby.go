package store

import (
	"context"
)

// AwaitStandby returns once the synchronous standby, if there is one, has every
// commit that was visible before the call. Use it before telling a client, from a
// read alone, that a change has already been made.
func (db *DB) AwaitStandby(ctx context.Context) error {
	_, err := Query[bool](ctx, db, standbyWaitSQL, nil)
	return err
}
