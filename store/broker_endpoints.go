package store

import (
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
)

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

// Endpoints are stored as entries of brokers.functions, because running brokers depend
// on the row type of that table. Every release replaces the whole array when it
// registers, so a broker never inherits the key of an earlier holder of its id.
const (
	peerKeyEntry     = "peer_key=" // followed by the fingerprint
	listenerEntry    = "listener=" // followed by NAME=HOST:PORT
	httpLoginEntry   = "http_login=required"
	forwardingEntry  = "forwarding="  // followed by the protocol
	unreachableEntry = "unreachable=" // followed by an id; the statement broker_forwarding writes this entry and the next
	busyEntry        = "cpu=busy"
	// noListenerEntry keeps an engine without an address out of the Kafka metadata of release
	// 0.2.0, which omits a broker that has listeners, but not the client's.
	noListenerEntry = listenerEntry + "NONE=:0"
)

// HasAddress reports whether the row advertises an address to Kafka clients. A program that
// only embeds the engine has none.
func (b BrokerRow) HasAddress() bool {
	return b.Host != "" || b.Port != 0 || b.Endpoints != nil && len(b.Endpoints.Listeners) > 0
}

func (b BrokerRow) endpointEntries() (entries []string) {
	if !b.HasAddress() {
		entries = append(entries, noListenerEntry)
	}
	e := b.Endpoints
	if e == nil {
		return entries
	}
	if e.PeerKey != "" {
		entries = append(entries, peerKeyEntry+e.PeerKey)
	}
	if e.HTTPNeedsLogin {
		entries = append(entries, httpLoginEntry)
	}
	if e.Forwarding != "" {
		entries = append(entries, forwardingEntry+e.Forwarding)
	}
	for _, name := range slices.Sorted(maps.Keys(e.Listeners)) {
		a := e.Listeners[name]
		entries = append(entries, listenerEntry+name+"="+net.JoinHostPort(a.Host, strconv.Itoa(int(a.Port))))
	}
	return entries
}

// parseEndpoints is the inverse of endpointEntries. It skips all other entries.
func parseEndpoints(entries []string) *Endpoints {
	e := &Endpoints{Listeners: map[string]Address{}, HTTPNeedsLogin: slices.Contains(entries, httpLoginEntry), Busy: slices.Contains(entries, busyEntry)}
	for _, entry := range entries {
		if key, ok := strings.CutPrefix(entry, peerKeyEntry); ok {
			e.PeerKey = key
		} else if protocol, ok := strings.CutPrefix(entry, forwardingEntry); ok {
			e.Forwarding = protocol
		} else if broker, ok := strings.CutPrefix(entry, unreachableEntry); ok {
			if id, err := strconv.ParseInt(broker, 10, 32); err == nil {
				e.Unreachable = append(e.Unreachable, int32(id))
			}
		} else if listener, ok := strings.CutPrefix(entry, listenerEntry); ok && entry != noListenerEntry {
			name, addr, _ := strings.Cut(listener, "=")
			host, port, _ := net.SplitHostPort(addr) // an error leaves port empty
			if n, err := strconv.ParseInt(port, 10, 32); err == nil {
				e.Listeners[name] = Address{Host: host, Port: int32(n)}
			}
		}
	}
	if e.PeerKey == "" && len(e.Listeners) == 0 {
		return nil
	}
	return e
}

// PeerKey returns the fingerprint of the broker's key, or "" if it has none.
func (b BrokerRow) PeerKey() string {
	if b.Endpoints == nil {
		return ""
	}
	return b.Endpoints.PeerKey
}
