package queen

import (
	"context"

	"queenmq/queen/internal/cluster"
	"queenmq/queen/internal/model"
	"queenmq/store"
)

// BrokerConfig holds this broker's identity and advertised addresses. An engine without Host,
// Port and listeners is hidden from Kafka clients while any broker with an address is alive.
type BrokerConfig = cluster.BrokerConfig

// Fence is the fencing token for a coordinator's writes: the group's slot and the epoch in
// which this broker owns it. Once the slot has moved, writes with the old Fence fail with
// ErrNotCoordinator. The zero Fence skips the check, for callers outside any group. The
// engine sets Serial.
type Fence = cluster.Fence

// Coordination identifies a group's coordinator.
type Coordination = cluster.Coordination

// Broker is one live broker, or an embedded engine without an address.
type Broker = model.Broker

// Cluster is a broker's cached view of itself and its peers.
type Cluster = model.Cluster

// Endpoints holds the additional addresses that a broker advertises.
type Endpoints = store.Endpoints

// Address is an advertised host and port.
type Address = store.Address

// Cluster returns this broker's cached view of the live brokers.
func (e *Engine) Cluster() Cluster { return e.brokers.Cluster() }

// Coordinator returns the coordinator of a consumer group, from the cached view.
func (e *Engine) Coordinator(group string) Coordination { return e.brokers.Coordinator(group) }

// Drain hands this broker's groups to the other brokers for good. The engine keeps serving, and
// Coordinator stays current, so that members can be redirected. Follow it with Resign or Close.
func (e *Engine) Drain(ctx context.Context) error { return e.brokers.Drain(ctx) }

// Resign unregisters this broker and hands its groups to the other brokers, so that
// members need not wait for a timeout. The engine keeps serving. Close also resigns.
func (e *Engine) Resign(ctx context.Context) error { return e.brokers.Resign(ctx) }
