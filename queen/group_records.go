package queen

import (
	"context"

	"queenmq/queen/internal/offsetstopic"
	"queenmq/store"
)

type (
	// GroupRecord is one part of the stored state of a Kafka consumer group, such as a member.
	GroupRecord = store.GroupRecord
	// SlotRecords holds group records of one coordinator slot.
	SlotRecords = store.SlotRecords
)

// ReplaceRecords is the SlotRecords.Version of a write that replaces all records of its slot.
// A read returns it, with no records, if the stored records are stale.
const ReplaceRecords = store.ReplaceRecords

// OwnedSlots returns the fences of this broker's coordinator slots, from the cached view.
func (e *Engine) OwnedSlots() []Fence { return e.brokers.OwnedSlots() }

// ReadGroupRecords returns the group records of slots. It omits the slots that have moved.
func (e *Engine) ReadGroupRecords(ctx context.Context, fences []Fence) ([]SlotRecords, error) {
	return e.brokers.ReadGroupRecords(ctx, fences)
}

// WriteGroupRecords applies changes atomically and returns the slot's new version. It returns
// ErrNotCoordinator if the slot has moved. After any other error, write all of the slot's
// records again with ReplaceRecords. The failed write cannot apply after that.
func (e *Engine) WriteGroupRecords(ctx context.Context, changes SlotRecords) (int64, error) {
	return e.brokers.WriteGroupRecords(ctx, changes)
}

// FillOffsetsTopic makes the engine fill __consumer_offsets while clients read it. The Kafka listener calls it.
// The topic gets the offsets in the queues for which lists is true. describe turns the records of a group, by key, into
// the value of its record in the topic. It gets none for a group that only has offsets, and returns nil to keep the previous value.
func (e *Engine) FillOffsetsTopic(lists func(*Queue) bool, describe func(records map[int64][]byte) []byte) {
	e.offsetsTopic.SetListener(offsetstopic.Listener{Lists: lists, Describe: describe})
}
