package doctor

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"time"

	"queenmq/store"
)

const dialTimeout = 3 * time.Second

// advertised returns the distinct addresses that a broker gives to Kafka clients.
func advertised(b store.BrokerRow) []store.Address {
	if !b.HasAddress() {
		return nil
	}
	if b.Endpoints == nil || len(b.Endpoints.Listeners) == 0 {
		return []store.Address{{Host: b.Host, Port: b.Port}}
	}
	var all []store.Address
	for _, name := range slices.Sorted(maps.Keys(b.Endpoints.Listeners)) {
		if a := b.Endpoints.Listeners[name]; !slices.Contains(all, a) {
			all = append(all, a)
		}
	}
	return all
}

// checkAddresses only warns, because clients may be on a different network than this command.
func checkAddresses(ctx context.Context, f *facts, r *report) {
	const fix = "advertise an address that clients can reach (--advertised-addr), and check DNS and firewalls"
	if len(f.db.Brokers) == 0 {
		r.skip("no broker is running")
	}
	for _, b := range f.db.Brokers {
		if !b.HasAddress() {
			r.add(statusOK, fmt.Sprintf("broker %d is an embedded engine without an address", b.ID), "")
		}
		for _, a := range advertised(b) {
			addr := net.JoinHostPort(a.Host, fmt.Sprint(a.Port))
			detail := fmt.Sprintf("broker %d advertises %s", b.ID, addr)
			conn, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, "tcp", addr)
			if err != nil {
				r.warn(fmt.Sprintf("%s, which is unreachable from here: %v", detail, err), fix)
				continue
			}
			_ = conn.Close()
			switch peerHost, _, _ := net.SplitHostPort(b.PeerAddr); {
			case !loopback(a.Host):
				r.add(statusOK, detail+", which accepts connections", "")
			case peerHost != "" && !loopback(peerHost) && len(advertised(b)) == 1:
				r.warn(detail+" but listens on the network, so remote clients fail after their first request", fix)
			default:
				r.add(statusOK, detail+", which accepts connections from this host only", "")
			}
		}
	}
}

func loopback(host string) bool { return host == "localhost" || net.ParseIP(host).IsLoopback() }

// checkForwarding shows what the brokers have registered, because this command may run on another network.
func checkForwarding(_ context.Context, f *facts, r *report) {
	brokers := slices.DeleteFunc(slices.Clone(f.db.Brokers), func(b store.BrokerRow) bool { return !b.HasAddress() })
	if len(brokers) < 2 {
		r.skip("needs several running brokers")
		return
	}
	for _, b := range brokers {
		if b.Endpoints == nil || b.Endpoints.Forwarding == "" || b.Endpoints.Forwarding == "health-only" && len(b.Endpoints.Unreachable) == 0 {
			r.add(statusOK, fmt.Sprintf("broker %d serves its HTTP requests itself: it has --no-http-forwarding", b.ID), "")
			continue
		}
		reachesAll := true
		for _, other := range brokers {
			if slices.Contains(b.Endpoints.Unreachable, other.ID) {
				reachesAll = false
				r.warn(fmt.Sprintf("broker %d cannot reach broker %d at %q, so HTTP queues are slower, and it cannot compare their health", b.ID, other.ID, other.PeerAddr),
					fmt.Sprintf("give broker %d a --peer-addr that the other brokers can reach, and check the firewall", other.ID))
			}
		}
		if reachesAll {
			r.add(statusOK, fmt.Sprintf("broker %d reports no unreachable broker", b.ID), "")
		}
	}
}
