package pgurl_test

import (
	"testing"

	"queenmq/store/pgurl"
)

func TestReorderedHostsKeepTheirAttempts(t *testing.T) {
	for _, mode := range []string{"disable", "prefer", "verify-full"} {
		c, err := pgurl.Parse("postgres://u@a:1,a:2,b:2/d?sslmode=" + mode)
		if err != nil {
			t.Fatal(err)
		}
		hosts := pgurl.Hosts(c.ConnConfig)
		if len(hosts) != 3 {
			t.Fatalf("sslmode=%s has %d hosts, want 3", mode, len(hosts))
		}
		pgurl.SetHosts(c.ConnConfig, hosts[2], hosts[0])
		want, err := pgurl.Parse("postgres://u@b:2,a:1/d?sslmode=" + mode)
		if err != nil {
			t.Fatal(err)
		}
		if got := summary(c.ConnConfig); got != summary(want.ConnConfig) {
			t.Errorf("got %s, want %s", got, summary(want.ConnConfig))
		}
		if c.TLSConfig != nil && c.TLSConfig.ServerName != "b" {
			t.Errorf("host b expects a certificate for %q", c.TLSConfig.ServerName)
		}
	}
}
