package queen

import (
	"queenmq/queen/queentype"
	"queenmq/store"
)

// The package that defines each type documents its fields and methods.
type (
	IDQuery     = queentype.IDQuery
	IDMatch     = queentype.IDMatch
	IDSearch    = queentype.IDSearch
	WriteTotals = queentype.WriteTotals

	// OffsetRange is a range of offsets in a partition, which is given by its id.
	OffsetRange = store.OffsetRange
)

// GroupMembership describes a Kafka group as its coordinator sees it. The Kafka listener
// provides it.
type GroupMembership struct {
	State    string // Kafka's name, such as Stable or Empty
	Protocol string // classic, consumer or share; empty if the coordinator does not hold the group
	Assignor string
	Members  []GroupMember
}

// GroupMember is a member of a Kafka group.
type GroupMember struct {
	ID, InstanceID string
	ClientID, Host string
	Assigned       map[string][]int32 // partition numbers by topic
}
