//go:build long

package sink_test

import (
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/cmd/queen/internal/sink"
	"queenmq/compat/testkit/poll"
	"queenmq/store/storetest"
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
	stop := c.start(func(cfg *sink.Config) { cfg.Schema, cfg.Lease = "second", 10*time.Second }) // a pop that is interrupted can leave a lease
	c.awaitLog("another installation of Queen")
	stop()
	c.wantRows("TABLE t")
	c.drain()
	c.wantRows("TABLE t", "1")
}

func TestSinkFindsThePrimaryBehindAnotherHost(t *testing.T) {
	t.Parallel()
	for name, socketDir := range map[string]func(*scene) string{
		"standby":        func(c *scene) string { return c.server.Standby(c, "standby").Dir },
		"former primary": func(c *scene) string { return c.formerPrimary().Dir },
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
			c.start(c.behind(socketDir(c)))
			c.produce(values(`{"id":1}`, `{"id":2}`)...)
			c.awaitRows("TABLE t ORDER BY id", "1", "2")
			c.wantDeadLetters()
			if log := c.log.String(); strings.Contains(log, "read-only") || strings.Contains(log, "has not responded") {
				c.Error("the sink has not skipped the host while it connected")
			}
		})
	}
}

func TestSinkSaysThatItsOnlyHostIsAStandby(t *testing.T) {
	t.Parallel()
	c := newSite(t).newScene(t)
	c.sql("CREATE TABLE t (id integer)")
	standby := c.server.Standby(c, "standby")
	c.start(func(cfg *sink.Config) { cfg.Database = c.parse(c.url() + " host=" + standby.Dir) })
	c.produce(values(`{"id":1}`)...)
	c.awaitLog("PostgreSQL at " + standby.Dir + "/.s.PGSQL.5432 is a standby")
}

// The former primary refuses the first batch. Before the sink acknowledges that, the second batch makes it move to the primary.
func TestARefusalOfAFormerPrimaryMakesNoDeadLetter(t *testing.T) {
	t.Parallel()
	c := newSite(t).newScene(t)
	c.sql("CREATE TABLE parent (id integer PRIMARY KEY); CREATE TABLE t (id integer, parent integer REFERENCES parent)")
	former := c.formerPrimary()
	c.sql("INSERT INTO parent VALUES (1)")
	conn := c.connect(former.URL + " user=" + c.name)
	defer conn.Close(c.Context())
	_, err := conn.Exec(c.Context(), "BEGIN; LOCK parent")
	c.must(err)

	c.start(c.behind(former.Dir))
	await := func(server *storetest.Server, condition string) {
		poll.Until(c, condition, func() bool { // after a stall, the sink has moved sooner
			return c.query(server.URL, "SELECT "+condition) == "t" || c.sql("SELECT count(*) > 0 FROM t") == "t"
		})
	}
	c.produce(values(`{"id":1,"parent":1}`)...)
	await(former, "count(*) > 0 FROM pg_locks WHERE NOT granted")
	c.produce(&kgo.Record{Partition: 1, Value: []byte(`{"id":2}`)})
	await(c.server, "count(lease_id) = 2 FROM queen.cursors WHERE group_name = 'sink.APP.t'")
	_, err = conn.Exec(c.Context(), "COMMIT")
	c.must(err)
	c.awaitRows("SELECT id FROM t ORDER BY id", "1", "2")
	c.wantDeadLetters()
}

// formerPrimary returns a copy of the server that accepts writes, but which the broker does not use.
func (c *scene) formerPrimary() *storetest.Server {
	other := c.server.Standby(c, "other")
	other.Promote(c)
	return other
}

// behind lists another host before the broker's.
func (c *scene) behind(socketDir string) func(*sink.Config) {
	return func(cfg *sink.Config) { cfg.Database = c.parse(c.url() + " host=" + socketDir + "," + c.server.Dir) }
}
