package database

import (
	"net/netip"
	"testing"
)

func TestPostgresAddrMustBeLoopbackOrAWildcard(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"127.0.0.1:0": "127.0.0.1:0", " LocalHost:5433": "127.0.0.1:5433", "[::1]:5433": "[::1]:5433", "0.0.0.0:5433": "0.0.0.0:5433",
		"192.0.2.1:5433": "", "[::]:5433": "", ":5433": "", "5433": "", "127.0.0.1": "", "127.0.0.1:70000": "", "db.example.com:5433": "",
	} {
		var addr PostgresAddr
		if err := addr.UnmarshalText([]byte(text)); (err != nil) != (want == "") || err == nil && netip.AddrPort(addr).String() != want {
			t.Errorf("%q: got %s, %v; want %q", text, netip.AddrPort(addr), err, want)
		}
	}
}
