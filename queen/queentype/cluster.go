package queentype

import (
	"github.com/google/uuid"

	"queenmq/store"
)

// BrokerConfig holds this broker's identity and advertised addresses. An engine without Host,
// Port and listeners is hidden from Kafka clients while any broker with an address is alive.
type BrokerConfig struct {
	// ID is the requested broker id. -1 selects the lowest free id, starting at 1.
	ID int32
	// Instance identifies this process. Predecessor is the process that last used the same
	// data directory. Its broker id can be taken over immediately.
	Instance, Predecessor uuid.UUID
	Host                  string // advertised to clients
	Port                  int32  // advertised to clients
	PeerAddr              string // host:port of the Kafka listener for other brokers; empty if there is none
	Version               string // release of this broker
	// Endpoints lists all listeners. Nil means one plaintext listener at Host and Port.
	Endpoints *store.Endpoints
}

// Coordination identifies a group's coordinator.
type Coordination struct {
	// Fence is the token for this broker's writes. It is valid only if Mine is true.
	store.Fence
	Mine bool // this broker is the coordinator
	// Broker is the coordinator, if Known is true. While InDoubt, it is the last known one.
	Broker Broker
	Known  bool // false if there is no coordinator or this broker cannot tell
	// InDoubt means that this broker's heartbeat may have expired. It coordinates no group
	// until a heartbeat succeeds.
	InDoubt bool
	// Outage means that all brokers are in doubt, so that no group can move or change.
	Outage bool
}

// Broker is one live broker, or an embedded engine without an address.
type Broker struct {
	ID   int32
	Host string
	Port int32
	// PeerAddr is the host:port at which other brokers reach its Kafka listener, or empty.
	PeerAddr string
	Slots    int // how many of the 64 group coordinator slots it owns
	// Endpoints lists all listeners. Nil means one plaintext listener at Host and Port.
	Endpoints *store.Endpoints
	// State is its health state in a Cluster: serving, degraded, unavailable, cut_off or stopping. It is empty for
	// another broker that does not respond. Cause is the reason for the state, if it has one.
	State, Cause string
}

// HasAddress reports whether b advertises an address to Kafka clients.
func (b Broker) HasAddress() bool {
	return store.BrokerRow{Host: b.Host, Port: b.Port, Endpoints: b.Endpoints}.HasAddress()
}

// Cluster is a broker's cached view of itself and its peers.
type Cluster struct {
	ID      string // a UUID in 22 characters of base64
	Self    int32
	Epoch   int32 // leader epoch of every partition; never decreases
	Brokers []Broker
}
