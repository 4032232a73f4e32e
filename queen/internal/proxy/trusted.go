// Package proxy undoes what a reverse proxy does to an HTTP request. The HTTP server passes each
// request through [Trusted.Resolve] and [Prefix.Strip], so that the API and the console see the
// same client address and path.
package proxy

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// Trusted lists the networks of the proxies whose forwarding headers count.
type Trusted []netip.Prefix

// ParseTrusted reads IP addresses and CIDR networks, separated by commas or spaces.
func ParseTrusted(lists ...string) (t Trusted, err error) {
	for item := range strings.FieldsSeq(strings.ReplaceAll(strings.Join(lists, " "), ",", " ")) {
		network, err := netip.ParsePrefix(item)
		if ip, notIP := netip.ParseAddr(strings.Trim(item, "[]")); notIP == nil {
			network, err = ip.Prefix(ip.BitLen())
		}
		if err == nil && network.Addr().Is4In6() {
			network, err = network.Addr().Unmap().Prefix(network.Bits() - 96)
		}
		switch {
		case err != nil:
			return nil, fmt.Errorf("has %q, must be IP addresses or networks such as 127.0.0.1 or 10.0.0.0/8, without host names or ports", item)
		case network.Bits() == 0:
			return nil, fmt.Errorf("has %s, which lets every client choose its address; list only the proxies", item)
		}
		t = append(t, network)
	}
	return t, nil
}

func (t Trusted) contains(ip netip.Addr) bool {
	return slices.ContainsFunc(t, func(network netip.Prefix) bool { return network.Contains(ip) })
}

type httpsKey struct{}

// Resolve returns r, or for a request from a trusted proxy a copy with the client's RemoteAddr.
// The client is the rightmost address of X-Forwarded-For that is not a trusted proxy, because a
// client can write whatever precedes it. An entry that is not an address ends the search.
func (t Trusted) Resolve(r *http.Request) *http.Request {
	if len(t) == 0 {
		return r
	}
	client, ok := parseHop(r.RemoteAddr)
	if !ok || !t.contains(client) {
		return r
	}
	for _, hop := range slices.Backward(strings.Split(strings.Join(r.Header.Values("X-Forwarded-For"), ","), ",")) {
		ip, ok := parseHop(hop)
		if !ok || !t.contains(client) {
			break
		}
		client = ip
	}
	ctx := r.Context()
	if scheme, _, _ := strings.Cut(r.Header.Get("X-Forwarded-Proto"), ","); strings.EqualFold(strings.TrimSpace(scheme), "https") {
		ctx = context.WithValue(ctx, httpsKey{}, true)
	}
	r = r.WithContext(ctx)
	r.RemoteAddr = netip.AddrPortFrom(client, 0).String()
	return r
}

// parseHop reads an address. Some proxies add the port.
func parseHop(text string) (netip.Addr, bool) {
	text = strings.TrimSpace(text)
	ip, err := netip.ParseAddr(strings.Trim(text, "[]"))
	if withPort, noPort := netip.ParseAddrPort(text); noPort == nil {
		ip, err = withPort.Addr(), nil
	}
	return ip.Unmap().WithZone(""), err == nil
}

// UsesHTTPS reports whether the client uses TLS, to this server or to a trusted proxy.
func UsesHTTPS(r *http.Request) bool { return r.TLS != nil || r.Context().Value(httpsKey{}) != nil }
