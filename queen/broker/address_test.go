package broker

import (
	"net"
	"testing"
)

func TestAdvertisedAddress(t *testing.T) {
	t.Parallel()
	bound := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 4242}
	f := func(configured, host string, port int32) {
		t.Helper()
		h, p, err := advertise(configured, bound)
		if err != nil || h != host || p != port {
			t.Errorf("advertise(%q) = %q, %d, %v; want %q, %d", configured, h, p, err, host, port)
		}
	}
	f("", "127.0.0.1", 4242)
	f("broker.example", "broker.example", 4242)
	f("broker.example:0", "broker.example", 4242)
	f("broker.example:9", "broker.example", 9)
	f("[2001:db8::1]:9", "2001:db8::1", 9)
	f("2001:db8::1", "2001:db8::1", 4242)
	for _, bad := range []string{"a:b:c", "host:0x9", "host:65536", "0.0.0.0:9", ":9", "bad host:9", "bad host", "http://host", "host\n:9"} {
		if h, p, err := advertise(bad, bound); err == nil {
			t.Errorf("advertise(%q) = %q, %d, want an error", bad, h, p)
		}
	}
}

func TestPeerAddress(t *testing.T) {
	t.Parallel()
	ip := func(s string) net.Addr { return &net.IPNet{IP: net.ParseIP(s), Mask: net.CIDRMask(24, 32)} }
	machine := func() ([]net.Addr, error) { return []net.Addr{ip("127.0.0.1"), ip("169.254.1.1"), ip("10.0.0.7")}, nil }
	loopbackOnly := func() ([]net.Addr, error) { return []net.Addr{ip("127.0.0.1")}, nil }
	for _, c := range []struct {
		configured, bound, want string
		addrs                   func() ([]net.Addr, error)
	}{
		{"", "127.0.0.1:9092", "127.0.0.1:9092", machine},
		{"", "0.0.0.0:9092", "10.0.0.7:9092", machine},
		{"", "[::]:9092", "10.0.0.7:9092", machine},
		{"", "0.0.0.0:9092", "", loopbackOnly},
		{"queen-0.internal:9093", "0.0.0.0:9092", "queen-0.internal:9093", machine},
		{"queen-0.internal", "0.0.0.0:9092", "an error", machine},
		{":9093", "0.0.0.0:9092", "an error", machine},
		{"queen-0.internal:kafka", "0.0.0.0:9092", "an error", machine},
		{"queen-0.internal:0", "0.0.0.0:9092", "an error", machine},
	} {
		bound, err := net.ResolveTCPAddr("tcp", c.bound)
		if err != nil {
			t.Fatal(err)
		}
		got, err := peerAddr(c.configured, bound, c.addrs)
		if err != nil {
			got = "an error"
		}
		if got != c.want {
			t.Errorf("asked %q, bound %s: %q, want %q", c.configured, c.bound, got, c.want)
		}
	}
}
