package queen

import "queenmq/store"

type (
	// GroupRecord is one part of the stored state of a Kafka consumer group, such as a member.
	GroupRecord = store.GroupRecord
	// SlotRecords holds group records of one coordinator slot.
	SlotRecords = store.SlotRecords
)

// ReplaceRecords is the SlotRecords.Version of a write that replaces all records of its slot.
// A read returns it, with no records, if the stored records are stale.
const ReplaceRecords = store.ReplaceRecords
