package queen

import (
	"queenmq/queen/queentype"
	"queenmq/store"
)

// The package that defines each type documents its fields and methods.
type (
	BrokerConfig = queentype.BrokerConfig
	Coordination = queentype.Coordination
	Broker       = queentype.Broker
	Cluster      = queentype.Cluster

	// Fence is the fencing token for a coordinator's writes: the group's slot and the epoch in
	// which this broker owns it. Once the slot has moved, writes with the old Fence fail with
	// ErrNotCoordinator. The zero Fence skips the check, for callers outside any group. The
	// engine sets Serial and SettledFrom.
	Fence = store.Fence
	// Endpoints holds the additional addresses that a broker advertises.
	Endpoints = store.Endpoints
	// Address is an advertised host and port.
	Address = store.Address
)
