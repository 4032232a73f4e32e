package store

import (
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
)

// This file has what is needed to share the table brokers with releases 0.1.0 to 0.5.0. They know no
// broker_endpoints, and instead read and write these entries of brokers.functions.
//
// Two readers use the entries of current brokers too, and must change before the entries can be removed: the
// trigger skip_owner_without_address, and the methods below that report a capability.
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

// Those releases also infer what a broker can do from the names of its functions.
const (
	accessEntry        = "access_change_1"
	disabledUsersEntry = "access_change_2"
	outboxPrefix       = "outbox_claim_" // the installed name of outbox_claim has it
)

// EnforcesAccess reports whether the broker's version knows about users and ACLs.
func (b BrokerRow) EnforcesAccess() bool { return slices.Contains(b.Functions, accessEntry) }

// EnforcesDisabledUsers reports whether the broker's version refuses disabled users.
func (b BrokerRow) EnforcesDisabledUsers() bool {
	return slices.Contains(b.Functions, disabledUsersEntry)
}

// SupportsOutbox reports whether the broker's release can publish outbox rows.
func (b BrokerRow) SupportsOutbox() bool {
	return slices.ContainsFunc(b.Functions, func(name string) bool { return strings.HasPrefix(name, outboxPrefix) })
}

// releasedEntries returns the entries that describe this broker to those releases.
func (b BrokerRow) releasedEntries() []string {
	entries := []string{accessEntry, disabledUsersEntry}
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

// releasedEndpoints reads the endpoints of a broker of those releases.
func releasedEndpoints(entries []string) *Endpoints {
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
	return e
}

// unnumbered lists the releases whose binaries report a commit or "devel" instead of a number.
var unnumbered = []struct {
	number, commit string
	levelEntry     string // in brokers.functions; 0.1.0 has none
}{
	{"0.1.0", "1bac6cae0a837a063621619f6c26297965656209", ""},
	{"0.2.0", "c8842a8f867d36c8632b36db80956e84198dd1f9", "feature_level=3"},
}

// shortCommitMin is the length of the shortest commit that git describe prints.
const shortCommitMin = 7

// ReleaseName returns the number of the release that reports its commit as its version. It returns
// any other version unchanged.
func ReleaseName(version string) string {
	for _, r := range unnumbered {
		if len(version) >= shortCommitMin && strings.HasPrefix(r.commit, version) {
			return r.number
		}
	}
	return version
}

// Release returns the broker's version for display. It is like [ReleaseName], but also recognizes
// a release that reports "devel" or nothing, by its feature level.
func (b BrokerRow) Release() string {
	if b.Version != "devel" && b.Version != "" {
		return ReleaseName(b.Version)
	}
	var entry string
	if i := slices.IndexFunc(b.Functions, func(f string) bool { return strings.HasPrefix(f, "feature_level=") }); i >= 0 {
		entry = b.Functions[i]
	}
	for _, r := range unnumbered {
		if r.levelEntry == entry {
			return r.number
		}
	}
	return "devel"
}
