package queen

import (
	"context"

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

// Cluster returns this broker's cached view of the live brokers.
func (e *Engine) Cluster() Cluster { return e.brokers.Cluster() }

// Coordinator returns the coordinator of a consumer group, from the cached view.
func (e *Engine) Coordinator(group string) Coordination { return e.brokers.Coordinator(group) }

// Drain hands this broker's groups to the other brokers for good. The engine keeps serving, and
// Coordinator stays current, so that members can be redirected. Follow it with Resign or Close.
func (e *Engine) Drain(ctx context.Context) error { return e.brokers.Drain(ctx) }

// TrustsPeerKey reports whether a fingerprint is the Endpoints.PeerKey of a broker that is live, or
// was within the last minute. That includes a draining broker, which Cluster omits.
func (e *Engine) TrustsPeerKey(fingerprint string) bool { return e.brokers.TrustsPeerKey(fingerprint) }

// Resign unregisters this broker and hands its groups to the other brokers, so that
// members need not wait for a timeout. The engine keeps serving. Close also resigns.
func (e *Engine) Resign(ctx context.Context) error { return e.brokers.Resign(ctx) }
