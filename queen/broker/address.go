package broker

import (
	"fmt"
	"net"
	"strconv"
	"strings"
)

// advertise returns the address advertised to Kafka clients. The bound address supplies the
// host or port if the configured address omits it.
func advertise(configured string, bound net.Addr) (host string, port int32, err error) {
	boundHost, boundPort, err := net.SplitHostPort(bound.String())
	if err != nil {
		return "", 0, fmt.Errorf("bound address: %w", err)
	}
	host, text := boundHost, boundPort
	if configured != "" {
		host, text, err = net.SplitHostPort(configured)
		if err != nil {
			host, text = configured, boundPort
			if net.ParseIP(configured) == nil && !plainHost(configured) {
				return "", 0, fmt.Errorf("--advertised-addr: %w", err)
			}
		}
	}
	if net.ParseIP(host) == nil && strings.ContainsFunc(host, invalidHostRune) {
		return "", 0, fmt.Errorf("--advertised-addr: %q is not a valid host name or IP address", host)
	}
	if ip := net.ParseIP(host); host == "" || ip != nil && ip.IsUnspecified() {
		return "", 0, fmt.Errorf("clients cannot connect to %q: set --advertised-addr to an address they can reach", host)
	}
	if text == "0" {
		text = boundPort
	}
	port, err = parsePort("--advertised-addr", text)
	return host, port, err
}

// parsePort parses a non-zero TCP port.
func parsePort(flag, text string) (int32, error) {
	n, err := strconv.ParseUint(text, 10, 16)
	if err != nil || n == 0 {
		return 0, fmt.Errorf("%s: port %q must be 1 to 65535", flag, text)
	}
	return int32(n), nil
}

// invalidHostRune reports whether r cannot occur in a host name. It allows non-ASCII
// characters, which the client's resolver handles, and the % of an IPv6 zone.
func invalidHostRune(r rune) bool {
	return r <= ' ' || r == 0x7f || strings.ContainsRune("/:@[]\\\"'`<>,;?#", r)
}

// plainHost reports whether s is a host without a port or brackets.
func plainHost(s string) bool {
	for _, r := range s {
		if r == ':' || r == '[' || r == ']' {
			return false
		}
	}
	return s != ""
}

// peerAddr returns the address at which other brokers reach the Kafka listener: the
// configured address, or else the bound one. For a wildcard bind it returns this host's
// first global unicast address, or "" if there is none.
func peerAddr(configured string, bound net.Addr, addrs func() ([]net.Addr, error)) (string, error) {
	host, port, err := net.SplitHostPort(bound.String())
	if err != nil {
		return "", fmt.Errorf("bound address: %w", err)
	}
	if configured != "" {
		host, text, err := net.SplitHostPort(configured)
		if err != nil || host == "" {
			return "", fmt.Errorf("--peer-addr %q must be HOST:PORT", configured)
		}
		_, err = parsePort("--peer-addr", text)
		return configured, err
	}
	if ip := net.ParseIP(host); ip == nil || !ip.IsUnspecified() {
		return bound.String(), nil
	}
	all, err := addrs()
	if err != nil {
		return "", fmt.Errorf("list network interface addresses: %w", err)
	}
	for _, a := range all {
		if n, ok := a.(*net.IPNet); ok && n.IP.IsGlobalUnicast() {
			return net.JoinHostPort(n.IP.String(), port), nil
		}
	}
	return "", nil
}
