package queen

import (
	"context"

	"queenmq/queen/internal/cluster"
	"queenmq/queen/internal/model"
	"queenmq/store"
)

// BrokerConfig holds this broker's identity and advertised addresses. An engine without Host,
// Port and listeners is hidden from Kafka clients while any broker with an address is alive.
//
//	type BrokerConfig struct {
//		// ID is the requested broker id. -1 selects the lowest free id, starting at 1.
//		ID int32
//		// Instance identifies this process. Predecessor is the process that last used the same
//		// data directory. Its broker id can be taken over immediately.
//		Instance, Predecessor uuid.UUID
//		Host                  string // advertised to clients
//		Port                  int32  // advertised to clients
//		PeerAddr              string // host:port of the Kafka listener for other brokers; empty if there is none
//		Version               string // release of this broker
//		// Endpoints lists all listeners. Nil means one plaintext listener at Host and Port.
//		Endpoints *Endpoints
//	}
type BrokerConfig = cluster.BrokerConfig

// Fence is the fencing token for a coordinator's writes: the group's slot and the epoch in
// which this broker owns it. Once the slot has moved, writes with the old Fence fail with
// ErrNotCoordinator. The zero Fence skips the check, for callers outside any group. The
// engine sets Serial.
//
//	type Fence struct {
//		Slot  int
//		Epoch int64
//		// Serial rises with each write that the owner starts. A delayed write does not overwrite the
//		// data of a write with a higher Serial.
//		Serial int64
//	}
type Fence = cluster.Fence

// Coordination identifies a group's coordinator.
//
//	type Coordination struct {
//		// Fence is the token for this broker's writes. It is valid only if Mine is true.
//		Fence
//		Mine bool // this broker is the coordinator
//		// Broker is the coordinator, if Known is true.
//		Broker Broker
//		Known  bool // false if there is no coordinator or this broker cannot tell
//		// InDoubt means that this broker's heartbeat may have expired. It coordinates no group
//		// until a heartbeat succeeds.
//		InDoubt bool
//	}
type Coordination = cluster.Coordination

// Broker is one live broker, or an embedded engine without an address.
//
//	type Broker struct {
//		ID   int32
//		Host string
//		Port int32
//		// PeerAddr is the host:port at which other brokers reach its Kafka listener, or empty.
//		PeerAddr string
//		Slots    int // how many of the 64 group coordinator slots it owns
//		// Endpoints lists all listeners. Nil means one plaintext listener at Host and Port.
//		Endpoints *Endpoints
//	}
//
//	// HasAddress reports whether b advertises an address to Kafka clients.
//	func (Broker) HasAddress() bool
type Broker = model.Broker

// Cluster is a broker's cached view of itself and its peers.
//
//	type Cluster struct {
//		ID      string // a UUID in 22 characters of base64
//		Self    int32
//		Epoch   int32 // leader epoch of every partition; never decreases
//		Brokers []Broker
//	}
type Cluster = model.Cluster

// Endpoints holds the additional addresses that a broker advertises.
//
//	type Endpoints struct {
//		// Listeners holds the advertised address of each listener, by listener name.
//		Listeners map[string]Address
//		// PeerKey is the fingerprint of the key with which the broker authenticates to other brokers.
//		PeerKey string
//		// HTTPNeedsLogin means that the broker has no HTTP listener without login.
//		HTTPNeedsLogin bool
//	}
type Endpoints = store.Endpoints

// Address is an advertised host and port.
//
//	type Address struct {
//		Host string
//		Port int32
//	}
type Address = store.Address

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
