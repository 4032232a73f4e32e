package store

// Endpoints describes a broker's Kafka listeners. It must not be modified once in use.
type Endpoints struct {
	// Listeners holds the advertised address of each listener, by listener name.
	Listeners map[string]Address
	// PeerKey is the fingerprint of the key with which the broker authenticates to other brokers.
	PeerKey string
	// HTTPNeedsLogin means that the broker has no HTTP listener without login.
	HTTPNeedsLogin bool
	// Forwarding names the protocol by which the broker serves the HTTP requests of others. It is empty if there is none.
	Forwarding string
	// Unreachable holds the ids of the brokers to which it cannot forward, and Busy means that it is short of CPU.
	// Registering stores neither.
	Unreachable []int32
	Busy        bool
}

// Address is an advertised address.
type Address struct {
	Host string
	Port int32
}

// HasAddress reports whether the row advertises an address to Kafka clients. A program that
// only embeds the engine has none.
func (b BrokerRow) HasAddress() bool {
	return b.Host != "" || b.Port != 0 || b.Endpoints != nil && len(b.Endpoints.Listeners) > 0
}
