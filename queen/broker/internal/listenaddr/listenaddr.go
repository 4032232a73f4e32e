// Package listenaddr parses the values of --kafka-addr and --http-addr. Call [Parse] with a
// comma-separated list of [SCHEME://]HOST:PORT[=ADVERTISED[:PORT]].
package listenaddr

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
)

// Security says how clients connect. With TLS, but neither Login nor Anonymous, they need a
// client certificate.
type Security struct{ TLS, Login, Anonymous bool }

// Open reports whether clients are anonymous and may be superusers.
func (s Security) Open() bool { return s == Security{} }

// Protocol holds the schemes of one protocol.
type Protocol struct {
	Secure      string // the scheme for TLS and login
	Unencrypted string // the scheme for login only
	advertises  bool
}

// The protocols.
var (
	Kafka = Protocol{"sasl_ssl", "sasl_plaintext", true}
	HTTP  = Protocol{"https", "http", false}
)

func (p Protocol) schemes() map[string]Security {
	return map[string]Security{
		"plaintext": {}, "ssl": {TLS: true}, "anonymous_ssl": {TLS: true, Anonymous: true},
		p.Unencrypted: {Login: true}, p.Secure: {TLS: true, Login: true},
	}
}

// Listener is one entry of a list.
type Listener struct {
	Security
	Name       string // the scheme in upper case, numbered from 2 if it repeats
	Address    string // HOST:PORT
	Advertised string // as written; empty if absent
	Loopback   bool
}

// Parse parses a list. An address without a scheme is open on loopback or with insecure,
// and otherwise has TLS and login.
func Parse(p Protocol, list string, insecure bool) ([]Listener, error) {
	var listeners []Listener
	counts := map[string]int{}
	for entry := range strings.SplitSeq(list, ",") {
		entry = strings.TrimSpace(entry)
		if entry == "" {
			continue
		}
		l, err := p.parseEntry(entry, insecure)
		if err != nil {
			return nil, fmt.Errorf("%q %w", entry, err)
		}
		counts[l.Name]++
		if counts[l.Name] > 1 {
			l.Name += strconv.Itoa(counts[l.Name])
		}
		listeners = append(listeners, l)
	}
	if len(listeners) == 0 {
		return nil, errors.New("has no address: use HOST:PORT")
	}
	return listeners, nil
}

func (p Protocol) parseEntry(entry string, insecure bool) (Listener, error) {
	entry, advertised, hasAdvertised := strings.Cut(entry, "=")
	scheme, address := p.cutScheme(entry)
	host, _, err := net.SplitHostPort(address)
	l := Listener{Address: address, Advertised: advertised, Loopback: Loopback(host)}
	mayBeOpen := l.Loopback || insecure
	if scheme == "" {
		scheme = p.Secure
		if mayBeOpen {
			scheme = "plaintext"
		}
	}
	security, known := p.schemes()[scheme]
	switch {
	case !known:
		return l, fmt.Errorf("has an unknown scheme: use none, or one of %s", strings.Join(slices.Sorted(maps.Keys(p.schemes())), ", "))
	case err != nil || strings.ContainsAny(address, "/@ "):
		return l, errors.New("must be [SCHEME://]HOST:PORT, with an IPv6 host in brackets")
	case hasAdvertised && !p.advertises:
		return l, errors.New("cannot have an advertised address: remove the = and what follows")
	case hasAdvertised && advertised == "":
		return l, errors.New("has no advertised host after the =")
	case security.Open() && !mayBeOpen:
		return l, fmt.Errorf("is reachable from other hosts and has no authentication: use %s://, or allow it with --insecure", p.Secure)
	}
	l.Security, l.Name = security, strings.ToUpper(scheme)
	return l, nil
}

// cutScheme treats kafka:// as no scheme, because it says nothing about security.
func (p Protocol) cutScheme(text string) (scheme, address string) {
	scheme, address, found := strings.Cut(text, "://")
	if !found {
		return "", text
	}
	scheme = strings.ToLower(scheme)
	if p == Kafka && scheme == "kafka" {
		scheme = ""
	}
	return scheme, strings.TrimSuffix(address, "/")
}

// TrimScheme removes a scheme of the protocol from an address.
func (p Protocol) TrimScheme(text string) string {
	scheme, address := p.cutScheme(text)
	if _, known := p.schemes()[scheme]; known || scheme == "" {
		return address
	}
	return text
}

// Loopback reports whether host is a loopback address. Names other than localhost do not
// count, because their DNS records can change.
func Loopback(host string) bool { return host == "localhost" || net.ParseIP(host).IsLoopback() }

// SetDefaultAdvertised gives an advertised address to the listeners that have none. It skips
// loopback listeners, unless all listeners are on loopback.
func SetDefaultAdvertised(listeners []Listener, advertised string) error {
	if advertised == "" {
		return nil
	}
	exposed := slices.ContainsFunc(listeners, func(l Listener) bool { return !l.Loopback })
	used := 0
	for i, l := range listeners {
		if l.Advertised == "" && (!l.Loopback || !exposed) {
			listeners[i].Advertised = advertised
			used++
		}
	}
	if _, port, err := net.SplitHostPort(Kafka.TrimScheme(advertised)); used > 1 && err == nil && port != "0" {
		return fmt.Errorf("has one port for %d listeners: omit the port, or add =HOST:PORT to each listener", used)
	}
	if used == 0 {
		return errors.New("has no effect, because the listeners have their own advertised addresses: remove it")
	}
	return nil
}
