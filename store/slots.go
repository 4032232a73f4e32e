package store

import (
	"context"
	"errors"
	"fmt"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
)

// GroupSlots is the number of coordinator slots. Each consumer group hashes to one of them.
const GroupSlots = 64

// ErrFenced means that the group's slot has changed owner. Nothing was written.
var ErrFenced = errors.New("fenced: another broker coordinates the group")

// Fence is a coordinator's fencing token: a slot, and the slot epoch in which the coordinator owns
// it. No owner has epoch 0, which disables the check.
type Fence struct {
	Slot  int
	Epoch int64
	// Serial rises with each write that the owner starts. A delayed write does not overwrite the
	// data of a write with a higher Serial.
	Serial int64
	// SettledFrom, unless it is 0, states that every earlier write to the same offsets has ended with a
	// known outcome if its serial is at least this. A commit in ascending order of partition can then
	// leave unchanged offsets as they are.
	SettledFrom int64
}

// SlotRow is the owner of a coordinator slot.
type SlotRow struct {
	Owner uuid.UUID // a BrokerRow.Instance, or zero if the slot has no owner
	Epoch int64     // raised whenever the owner changes
}

// Slots returns all slots, by number.
func (db *DB) Slots(ctx context.Context) (slots [GroupSlots]SlotRow, err error) {
	rows, err := queryRows(ctx, db, slotListSQL, nil, func(row pgx.CollectableRow) (s SlotRow, err error) {
		var owner *uuid.UUID
		err = row.Scan(&owner, &s.Epoch)
		if owner != nil {
			s.Owner = *owner
		}
		return s, err
	})
	if err == nil && len(rows) != GroupSlots {
		err = fmt.Errorf("list coordinator slots: there are %d, want %d", len(rows), GroupSlots)
	}
	copy(slots[:], rows)
	return slots, err
}

// AssignSlots sets the owners of slots. The zero UUID releases a slot. It changes only slots that
// belong to self, to a dead broker or to no broker. It returns the number of slots changed.
// An owner without an address gets no slot while a broker with an address is alive.
func (db *DB) AssignSlots(ctx context.Context, self uuid.UUID, owners map[int]uuid.UUID) (int, error) {
	numbers, to := make([]int32, 0, len(owners)), make([]*uuid.UUID, 0, len(owners))
	for slot, owner := range owners {
		numbers = append(numbers, int32(slot))
		if owner == uuid.Nil {
			to = append(to, nil)
		} else {
			to = append(to, &owner)
		}
	}
	return only(query[int](ctx, db, slotsAssignSQL, namedArgs{{"instance", self}, {"slot", numbers}, {"owner", to}, {"dead_ms", BrokerDeadAfter.Milliseconds()}}))
}
