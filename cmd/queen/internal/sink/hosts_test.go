package sink_test

import (
	"net"
	"path/filepath"
	"testing"

	"queenmq/cmd/queen/internal/sink"
)

// A former primary lacks the broker's leases too, and the sink must outlast that.
func TestSinkWaitsWhileItsDatabaseLacksTheLease(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	c := s.newScene(t)
	s.startBroker(t, "second")
	c.admin("SELECT second.grant_complete('APP')")
	c.sql("CREATE TABLE t (id integer)")
	c.produce(values(`{"id":1}`)...)
	stop := c.start(func(cfg *sink.Config) { cfg.Schema = "second" })
	c.awaitLog("another installation of Queen")
	c.withoutLease(stop)
	c.wantRows("TABLE t")
	c.drain()
	c.wantRows("TABLE t", "1")
}

//tier:gate
func TestSinkFindsThePrimaryBehindAnotherHost(t *testing.T) {
	t.Parallel()
	for name, socketDir := range map[string]func(*scene) string{
		"standby": func(c *scene) string { return c.server.Standby(c, "standby").Dir },
		"former primary": func(c *scene) string { // it accepts writes, but the broker does not use it
			other := c.server.Standby(c, "other")
			other.Promote(c)
			return other.Dir
		},
		"frozen": func(c *scene) string {
			dir := c.TempDir()
			listener, err := new(net.ListenConfig).Listen(c.Context(), "unix", filepath.Join(dir, ".s.PGSQL.5432"))
			c.must(err)
			c.Cleanup(func() { _ = listener.Close() })
			return dir
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newSite(t).newScene(t)
			c.limitDeliveries()
			c.sql("CREATE TABLE t (id integer)")
			hosts := socketDir(c) + "," + c.server.Dir
			c.produce(values(`{"id":1}`, `{"id":2}`)...)
			c.start(func(cfg *sink.Config) { cfg.Database = c.parse(c.url() + " host=" + hosts) })
			c.awaitRows("TABLE t ORDER BY id", "1", "2")
			c.wantDeadLetters()
		})
	}
}
