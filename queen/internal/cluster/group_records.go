package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// OwnedSlots returns the fences of the slots that this broker is sure to own.
func (b *Registry) OwnedSlots() []store.Fence {
	b.mu.RLock()
	defer b.mu.RUnlock()
	if b.resigned || !time.Now().Before(b.leaseExpiry) {
		return nil
	}
	var owned []store.Fence
	for n, s := range b.slots {
		if s.Owner == b.cfg.Instance {
			owned = append(owned, store.Fence{Slot: n, Epoch: s.Epoch})
		}
	}
	return owned
}

// ReadGroupRecords returns the group records of those slots that this broker still owns.
func (b *Registry) ReadGroupRecords(ctx context.Context, fences []store.Fence) ([]store.SlotRecords, error) {
	ctx, cancel := context.WithTimeout(ctx, b.callTimeout)
	defer cancel()
	slots, err := b.db.ReadGroupRecords(ctx, b.cfg.Instance, fences)
	return slots, b.groupRecordsError(ctx, "load consumer groups", err)
}

// WriteGroupRecords applies changes atomically and returns the slot's new version. It returns
// ErrNotCoordinator if the slot has moved. After any other error, write all of the slot's
// records again with ReplaceRecords. The failed write cannot apply after that.
func (b *Registry) WriteGroupRecords(ctx context.Context, changes store.SlotRecords) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, b.health.Now().Timeout(b.callTimeout))
	defer cancel()
	changes.Fence = b.AssignSerial(changes.Fence)
	version, err := b.db.WriteGroupRecords(ctx, b.cfg.Instance, changes)
	return version, b.groupRecordsError(ctx, "store consumer groups", err)
}

// groupRecordsError translates err, and logs it if it is unexpected.
func (b *Registry) groupRecordsError(ctx context.Context, verb string, err error) error {
	if errors.Is(err, store.ErrFenced) {
		b.SlotsChanged()
		return fmt.Errorf("%w: %s", queentype.ErrNotCoordinator, verb)
	}
	if err != nil && ctx.Err() == nil && !dbcall.AlreadyLogged(err) && !errors.Is(err, store.ErrRecordsChanged) {
		b.log.Warn(verb+" failed; will retry", "error", err)
	}
	return dbcall.Wrap(verb, err)
}
