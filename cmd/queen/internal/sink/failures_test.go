//go:build long

package sink_test

import (
	"context"
	"fmt"
	"net"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/cmd/queen/internal/sink"
	"queenmq/compat/testkit/poll"
	"queenmq/queen/api"
	"queenmq/store/pgurl"
	"queenmq/store/storetest"
)

func TestSinkWaits(t *testing.T) {
	t.Parallel()
	newSite(t).run(t, map[string]func(*scene){
		"for its table and privileges": (*scene).setUpLate, "for a column": (*scene).unknownField, "for a schema": (*scene).unknownSchema,
		"for a change of the table": (*scene).alteredTable, "for a passing error": (*scene).passingErrors, "for a connection": (*scene).lostConnection,
		"for the records of a dead sink": (*scene).leftLease, "for one refused record": (*scene).refusedRecord, "for the column of a replay": (*scene).blockedReplays,
		"for a policy that deletes": (*scene).deletionPolicy, "where others can see it": (*scene).visibleWait,
	})
}

// limitDeliveries makes a record a dead letter if two of its deliveries count.
func (c *scene) limitDeliveries() {
	c.Helper()
	_, err := c.api.Configure(c.Context(), api.ConfigureRequest{Queue: c.name, Options: []byte(`{"maxDeliveries":2,"retryLimit":0}`)})
	c.must(err)
}

// withoutLease stops a sink while its group is paused. A pop that is interrupted can leave a lease, which would outlast the test.
func (c *scene) withoutLease(stop func()) {
	c.Helper()
	_, err := c.api.PauseGroup(c.Context(), c.group(), c.name)
	c.must(err)
	poll.Until(c, "the group has no lease", func() bool {
		return c.admin("SELECT count(lease_id) FROM queen.cursors WHERE group_name = 'sink.APP.t'") == "0"
	})
	stop()
	_, err = c.api.ResumeGroup(c.Context(), c.group(), c.name)
	c.must(err)
}

func (c *scene) setUpLate() {
	c.limitDeliveries()
	c.produce(values(`{"id":1}`, `{"id":2}`)...)
	c.admin("SELECT queen.revoke_complete('APP')")
	c.start()
	for _, step := range [][2]string{
		{`SELECT "queen".grant_complete('APP', 'APP')`, "SELECT queen.grant_complete('APP', 'other')"},
		{"the table t does not exist", "CREATE TABLE APP.t (id integer); GRANT SELECT ON APP.t TO APP"},
		{`permission denied for table t (SQLSTATE 42501). Grant role "APP"`, "GRANT INSERT ON APP.t TO APP; ALTER TABLE APP.t ENABLE ROW LEVEL SECURITY"},
		{"row-level security", "CREATE POLICY anyone ON APP.t USING (true)"},
		{`may not complete the jobs of queue "APP"`, "SELECT queen.grant_complete('APP')"},
	} {
		c.awaitLog(step[0])
		c.admin(step[1])
	}
	c.awaitRows("TABLE t ORDER BY id", "1", "2")
	c.awaitLog("sink continues")
	c.wantDeadLetters()
}

func (c *scene) unknownField() {
	c.limitDeliveries()
	c.sql("CREATE TABLE t (id integer, made integer GENERATED ALWAYS AS (id) STORED)")
	c.produce(values(`{"id":1}`, `{"id":2,"color":"red"}`, `{"id":3}`, `{"id":4,"made":4}`, `{"id":5}`, `{"id":6,"size":1}`)...)
	stop := c.start()
	c.awaitLog(`the field "color" has no column in APP.t`)
	c.produce(&kgo.Record{Partition: 1, Value: []byte(`{"id":9}`)})
	c.awaitRows("SELECT id FROM t ORDER BY id", "1", "9")
	c.sql("ALTER TABLE t ADD color text")
	c.awaitLog(`the field "made" cannot be written`)
	c.wantRows("SELECT id, color FROM t ORDER BY id", "1|", "2|red", "3|", "9|")

	advice := regexp.MustCompile(`queen job cancel ` + c.name + ` (\S+) --group=(\S+) --partition=0 --offset=3`).FindStringSubmatch(c.log.String())
	if advice == nil {
		c.Fatal("the log lacks the command that skips the record")
	}
	_, err := c.api.CancelJob(c.Context(), c.name, advice[1], url.Values{"consumerGroup": {advice[2]}, "partition": {"0"}, "offset": {"3"}})
	c.must(err)
	c.awaitLog(`the field "size" has no column`)
	c.withoutLease(stop)
	c.start(func(cfg *sink.Config) { cfg.IgnoreUnknownFields = true })
	c.awaitRows("SELECT id FROM t ORDER BY id", "1", "2", "3", "5", "6", "9")
	c.wantDeadLetters()
}

// Each replay counts its own deliveries, and one that counts twice is a dead letter again.
func (c *scene) blockedReplays() {
	c.sql("CREATE TABLE t (id integer CONSTRAINT small CHECK (id < 100), color text)")
	c.produce(values(`{"id":101,"color":"red"}`, `{"id":102}`, `{"id":103}`)...)
	c.drainAnyway()
	c.sql("ALTER TABLE t DROP CONSTRAINT small, DROP color")
	c.replay()
	c.start()
	c.awaitLog(`the field "color" has no column`)
	poll.Until(c, "no delivery of a replay counts", func() bool {
		return c.admin("SELECT sum(deliveries) FROM queen.cursor_replays WHERE group_name = 'sink.APP.t'") == "0"
	})
}

func (c *scene) unknownSchema() {
	c.sql("CREATE TABLE t (id integer)")
	c.produce(values("\x00\x00\x00\x00\x07{\"id\":1}")...)
	stop := c.start()
	c.awaitLog("the value has schema id 7: the registry does not have this schema")
	c.withoutLease(stop) // it would ask again after 15 seconds
	_, err := c.api.Do(c.Context(), "POST", "/registry/subjects/"+c.name+"-value/import", []byte(`{"schemaType":"JSON","schema":"{}","id":7,"version":1}`))
	c.must(err)
	c.start()
	c.awaitRows("TABLE t", "1")
	c.wantDeadLetters()
}

// hold runs a statement in a transaction, and returns when a sink's statement waits for that transaction.
func (c *scene) hold(sql string, then func()) (commit func()) {
	c.Helper()
	conn := c.connect(c.url())
	c.Cleanup(func() { _ = conn.Close(context.WithoutCancel(c.Context())) })
	_, err := conn.Exec(c.Context(), "BEGIN; "+sql)
	c.must(err)
	then()
	c.awaitRows("SELECT count(*) > 0 FROM pg_stat_activity WHERE usename = 'APP' AND wait_event_type = 'Lock'", "t")
	return func() {
		_, err := conn.Exec(c.Context(), "COMMIT")
		c.must(err)
	}
}

// The statement was made for the old types, which would refuse one value and round the other.
func (c *scene) alteredTable() {
	c.sql("CREATE TABLE t (i integer, f real)")
	c.start()
	c.awaitLog("sink started")
	c.hold("ALTER TABLE t ALTER i TYPE bigint", func() { c.produce(values(`{"i":3000000000}`)...) })()
	c.awaitRows("TABLE t", "3000000000|")
	c.hold("ALTER TABLE t ALTER f TYPE float8", func() { c.produce(values(`{"f":0.123456789012}`)...) })()
	c.awaitRows("TABLE t ORDER BY i", "3000000000|", "|0.123456789012")
	c.wantDeadLetters()
}

func (c *scene) leftLease() {
	c.sql("CREATE TABLE t (id integer)")
	c.produce(values(`{"id":1}`)...)
	_, err := c.api.Pop(c.Context(), c.name, "", url.Values{"consumerGroup": {c.group()}, "leaseSeconds": {"2"}, "wait": {"true"}})
	c.must(err)
	c.drain()
	c.wantRows("TABLE t", "1")
}

func (c *scene) refusedRecord() {
	c.sql("CREATE TABLE t (id integer); ALTER TABLE t ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY; CREATE POLICY most ON t USING (id <> 2)")
	c.produce(values(`{"id":1}`, `{"id":2}`, `{"id":3}`)...)
	c.start()
	c.awaitLog(`partition=0 offset=1 cause="new row violates row-level security`)
	c.awaitLog("--partition=0 --offset=1")
	if strings.Contains(c.log.String(), "Grant role") {
		c.Error("the log suggests a privilege for a record that a policy refuses")
	}
	c.wantRows("TABLE t", "1")
}

func (c *scene) deletionPolicy() {
	c.sql(`CREATE TABLE t (id integer PRIMARY KEY, v integer NOT NULL, w integer); INSERT INTO t VALUES (1, 1), (2, 2);
		ALTER TABLE t ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY`)
	c.produce(values(`1=>`, `3=>`, `2=>{"w":2}`)...)
	c.start(upsert)
	c.awaitLog("delete no row of APP.t")
	c.sql("CREATE POLICY reads ON t FOR SELECT USING (true); CREATE POLICY deletes ON t FOR DELETE USING (id > 1)")
	c.awaitLog("but not update or delete it")
	c.sql("ALTER POLICY deletes ON t USING (true)")
	c.awaitLog("--offset=2")
	c.sql("CREATE POLICY updates ON t FOR UPDATE USING (true)")
	c.awaitRows("TABLE t", "2|2|2")
	c.wantDeadLetters()
}

func (c *scene) visibleWait() {
	c.sql("CREATE TABLE t (id integer)")
	_, err := c.api.Push(c.Context(), fmt.Appendf(nil, `{"queue":%q,"transactionId":"one","payload":{"id":1,"color":"red"}}`, c.name))
	c.must(err)
	c.start()
	shown := func() bool {
		job, err := c.api.Job(c.Context(), c.name, "one", url.Values{"consumerGroup": {c.group()}})
		return err == nil && strings.Contains(job.LastError, `the field "color" has no column`)
	}
	poll.Until(c, "the job has the reason", shown)
	c.sql("ALTER TABLE t ADD color text")
	poll.Until(c, "the report has ended", func() bool { return c.admin("SELECT count(*) FROM queen.sink_reports WHERE topic = 'APP'") == "0" })
}

// No record is to blame for these, though they have the SQLSTATEs of bad records.
func TestSinkWaitsForItsTable(t *testing.T) {
	t.Parallel()
	const exhausted = "CREATE SEQUENCE s START 2147483648; "
	tests := map[string]func(*scene){}
	for name, k := range map[string]struct{ table, cause, fix string }{
		"an exhausted sequence": {exhausted + "CREATE TABLE t (id integer, n integer DEFAULT nextval('s'))", "has run out of numbers", "ALTER TABLE t ALTER n TYPE bigint"},
		"that of a trigger": {exhausted + "CREATE TABLE t (id integer); CREATE TABLE log (n integer DEFAULT nextval('s'));" +
			strings.ReplaceAll(trigger("log", "AFTER INSERT", "ROW", "INSERT INTO log DEFAULT VALUES; RETURN NULL"), "TBL", "t"), "column log.n", "ALTER TABLE log ALTER n TYPE bigint"},
		"a default that is too long":  {exhausted + "CREATE TABLE t (id integer, n varchar(5) DEFAULT 'no ' || nextval('s'))", `the default of column "n" fails`, "ALTER TABLE t ALTER n TYPE text"},
		"a default that is null":      {"CREATE TABLE t (id integer, n text NOT NULL DEFAULT current_setting('app.tenant', true))", "its default is NULL", "ALTER TABLE t ALTER n SET DEFAULT ''"},
		"a sequence behind its table": {"CREATE TABLE t (id integer, n serial PRIMARY KEY); INSERT INTO t SELECT NULL, generate_series(1, 5000)", "setval", "SELECT setval('t_n_seq', 5000)"},
		"a missing partition":         {"CREATE TABLE t (id integer) PARTITION BY RANGE (id)", "Create that partition", "CREATE TABLE rest PARTITION OF t DEFAULT"},
	} {
		tests[name] = func(c *scene) {
			c.sql(k.table)
			c.produce(values(`{"id":1}`, `{"id":2}`)...)
			c.start()
			c.awaitLog(k.cause)
			c.sql(k.fix)
			c.awaitRows("SELECT id FROM t WHERE id > 0 ORDER BY id", "1", "2")
			c.wantDeadLetters()
		}
	}
	newSite(t).run(t, tests)
}

func (c *scene) lostConnection() {
	c.sql("CREATE TABLE t (id integer)")
	c.start()
	c.awaitLog("sink started")
	c.admin("SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE usename = 'APP' AND application_name = 'queen sink'")
	c.produce(values(`{"id":1}`)...)
	c.awaitRows("TABLE t", "1")
	c.awaitLog("lost the connection to PostgreSQL at " + c.server.Dir)
}

func (c *scene) passingErrors() {
	c.limitDeliveries()
	c.sql(`CREATE TABLE t (id integer); CREATE SEQUENCE attempts;
		CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS $$
		DECLARE
			code text := ('{40P01, 40001, 57014, 53100, 2200H, 55P03, end}'::text[])[nextval('attempts')];
		BEGIN
			IF code = 'end' THEN PERFORM pg_terminate_backend(pg_backend_pid()), pg_sleep(60);
			ELSIF code IS NOT NULL THEN RAISE USING ERRCODE = code; END IF;
			RETURN NULL;
		END $$;
		CREATE TRIGGER fail AFTER INSERT ON t EXECUTE FUNCTION fail()`)
	c.produce(values(`{"id":1}`, `{"id":2}`)...)
	c.drain()
	c.wantRows("TABLE t ORDER BY id", "1", "2")
	c.wantDeadLetters()
	c.awaitLog("40P01")
}

func TestSinkWritesOnce(t *testing.T) {
	t.Parallel()
	newSite(t).run(t, map[string]func(*scene){
		"after a lost lease": (*scene).lostLease, "after a seek": (*scene).seek, "after a cancellation": (*scene).cancellation,
		"with several sinks": (*scene).severalSinks, "through a pooler": (*scene).pooler, "in a slow transaction": (*scene).slowTransaction,
		"after it froze in a large write": (*scene).frozenWrite, "after a seek past a dead letter": (*scene).seekPastDeadLetter,
		"after its table was renamed": (*scene).renamedTable,
	})
}

// gate makes inserts wait while the table gate is locked.
const gate = `CREATE TABLE t (id integer); CREATE TABLE gate ();
	CREATE FUNCTION pass() RETURNS trigger LANGUAGE plpgsql SET lock_timeout = 0 AS $$BEGIN LOCK gate IN SHARE MODE; RETURN NULL; END$$;
	CREATE TRIGGER pass AFTER INSERT ON t EXECUTE FUNCTION pass()`

// stall starts a sink, and returns when it has inserted two rows that it has not committed.
func (c *scene) stall(changes ...func(*sink.Config)) (resume func()) {
	c.sql(gate)
	c.produce(values(`{"id":1}`, `{"id":2}`)...)
	return c.hold("LOCK gate", func() { c.start(changes...) })
}

func (c *scene) lostLease() {
	resume := c.stall()
	// The lease has expired, and another sink has written the records.
	c.admin("UPDATE queen.cursors SET (lease_id, lease_end, lease_until, next_offset) = (NULL, NULL, NULL, 2) WHERE group_name = 'sink.APP.t' AND lease_id IS NOT NULL")
	resume()
	c.awaitLog("a batch was rolled back")
	c.wantRows("TABLE t")
}

func (c *scene) seek() {
	resume := c.stall()
	_, err := c.api.Seek(c.Context(), c.group(), c.name, api.SeekRequest{ToStart: true})
	c.must(err)
	resume()
	c.awaitLog("a batch was rolled back")
	c.awaitRows("TABLE t ORDER BY id", "1", "2")
	_, err = c.api.Seek(c.Context(), c.group(), c.name, api.SeekRequest{ToStart: true})
	c.must(err)
	c.awaitRows("TABLE t ORDER BY id", "1", "1", "2", "2")
}

func (c *scene) cancellation() {
	resume := c.stall()
	page, err := c.api.Browse(c.Context(), url.Values{"queue": {c.name}})
	c.must(err)
	_, err = c.api.CancelJob(c.Context(), c.name, *page.Messages[1].TransactionID, url.Values{"consumerGroup": {c.group()}})
	c.must(err)
	resume()
	c.awaitLog("a batch was rolled back")
	c.awaitRows("TABLE t", "1")
}

func (c *scene) slowTransaction() {
	c.admin(`CREATE TABLE APP.ends (id uuid, until timestamptz, UNIQUE (id, until))`)
	resume := c.stall(func(cfg *sink.Config) { cfg.Lease = 3 * time.Second })
	poll.Until(c, "a lease is extended", func() bool { // a stall may end the first
		return c.admin(`INSERT INTO APP.ends SELECT id, until FROM queen.leases WHERE group_name = 'sink.APP.t' ON CONFLICT DO NOTHING;
			SELECT count(*) > count(DISTINCT id) FROM APP.ends`) == "t"
	})
	resume()
	c.awaitRows("TABLE t ORDER BY id", "1", "2")
}

// The first sink's connection stops in the middle of its rows, and stays open.
func (c *scene) frozenWrite() {
	c.sql("CREATE TABLE t (s text)")
	c.produce(values(fmt.Sprintf(`{"s":"%500000d"}`, 0))...)
	frozen, thaw := make(chan struct{}), make(chan struct{})
	freeze := sync.OnceFunc(func() { close(frozen); <-thaw })
	c.start(func(cfg *sink.Config) {
		dial := cfg.Database.DialFunc
		cfg.Lease, cfg.Database.DialFunc = 2*time.Second, func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := dial(ctx, network, address)
			return freezingConn{conn, freeze}, err
		}
	})
	resume := sync.OnceFunc(func() { close(thaw) })
	defer resume()
	<-frozen
	c.sql("SET lock_timeout = '25s'; ALTER TABLE t ADD n integer")
	resume()
	c.awaitRows("SELECT length(s) FROM t", "500000")
}

type freezingConn struct {
	net.Conn
	freeze func()
}

func (c freezingConn) Write(b []byte) (int, error) {
	if len(b) < 100_000 {
		return c.Conn.Write(b)
	}
	n, _ := c.Conn.Write(b[:50_000])
	c.freeze()
	rest, err := c.Conn.Write(b[n:])
	return n + rest, err
}

func (c *scene) seekPastDeadLetter() {
	c.sql("CREATE TABLE t (id integer CONSTRAINT small CHECK (id < 100))")
	c.produce(values(`{"id":1}`, `{"id":101}`, `{"id":"x"}`)...)
	c.drain()
	c.sql("ALTER TABLE t DROP CONSTRAINT small; TRUNCATE t")
	_, err := c.api.Seek(c.Context(), c.group(), c.name, api.SeekRequest{ToStart: true})
	c.must(err)
	c.drain()
	c.wantDeadLetters("2:invalid input")
	c.replay()
	c.drainAnyway()
	c.wantRows("TABLE t ORDER BY id", "1", "101")
}

func (c *scene) severalSinks() {
	c.sql("CREATE TABLE t (id integer)")
	short := func(cfg *sink.Config) { cfg.Lease = 5 * time.Second } // a pop that is interrupted can leave a lease
	stop := c.start(short)
	c.start(short)
	producer := c.producer()
	for round := range 20 {
		var records []*kgo.Record
		for i := range 500 {
			records = append(records, &kgo.Record{Partition: int32(i % 2), Value: fmt.Appendf(nil, `{"id":%d}`, 500*round+i)})
		}
		c.must(producer.ProduceSync(c.Context(), records...).FirstErr())
		if round%4 == 0 {
			stop()
			stop = c.start(short)
		}
	}
	c.awaitRows("SELECT count(DISTINCT id) FROM t", "10000")
	c.wantRows("SELECT count(*) FROM t", "10000")
}

// The table is in a schema that only the URL names, as Prisma's does.
func (c *scene) pooler() {
	c.admin(`CREATE SCHEMA "APP Models" AUTHORIZATION APP`)
	c.sql(`CREATE TABLE "APP Models".t (id integer PRIMARY KEY CHECK (id > 0))`)
	pooler := storetest.NewPgBouncer(c, "app = "+c.url()+" pool_mode=transaction")
	database, err := pgurl.Parse(pooler.URL("app") + fmt.Sprintf(" schema='%s Models'", c.name))
	c.must(err)
	c.produce(values(`{"id":1}`, `{"id":"x"}`, `{"id":2}`)...)
	c.drain(upsert, func(cfg *sink.Config) { cfg.Database, cfg.SearchPath = database.ConnConfig, database.SearchPath() })
	c.wantRows(`TABLE "APP Models".t ORDER BY id`, "1", "2")
	c.wantDeadLetters("1:invalid input")
}

func (c *scene) renamedTable() {
	c.sql("CREATE TABLE t (id integer)")
	c.produce(values(`{"id":1}`)...)
	c.drain()
	c.sql("ALTER TABLE t RENAME TO renamed")
	c.produce(values(`{"id":2}`)...)
	c.drain(func(cfg *sink.Config) { cfg.Table = "renamed" })
	c.wantRows("TABLE renamed ORDER BY id", "1", "2")
}

func TestSinkRefusesWhatWaitingCannotFix(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	c := s.newScene(t)
	c.admin("CREATE DATABASE other")
	c.sql(`CREATE TABLE t (id integer); CREATE VIEW v AS TABLE t; CREATE UNLOGGED TABLE u (); CREATE TABLE made (id integer GENERATED ALWAYS AS (1) STORED PRIMARY KEY);
		CREATE TABLE parted (id integer) PARTITION BY LIST (id); CREATE TABLE branch PARTITION OF parted DEFAULT PARTITION BY LIST (id);
		CREATE UNLOGGED TABLE leaf PARTITION OF branch DEFAULT;
		CREATE PROCEDURE p(jsonb) LANGUAGE sql AS ''`)
	c.produce(values(`{"id":1}`)...)
	for want, change := range map[string]func(*sink.Config){
		`database "other" has no Queen in schema "queen"; a sink needs its table in Queen's database`: func(cfg *sink.Config) { cfg.Database.Database = "other" },

		"cross-database":                func(cfg *sink.Config) { cfg.Table = "other.public.t" },
		`"absent" does not exist`:       func(cfg *sink.Config) { cfg.Database.Database = "absent" },
		`role "nobody"`:                 func(cfg *sink.Config) { cfg.Database.User = "nobody" },
		"is not a name":                 func(cfg *sink.Config) { cfg.Table = "t; DROP TABLE t" },
		"is not a table":                func(cfg *sink.Config) { cfg.Table = "v" },
		"is unlogged":                   func(cfg *sink.Config) { cfg.Table = "u" },
		"unlogged or foreign partition": func(cfg *sink.Config) { cfg.Table = "parted" },
		"has none":                      upsert,
		"GENERATED ALWAYS":              func(cfg *sink.Config) { cfg.Table, cfg.Upsert = "made", true },
		`--epoch names "id"`:            epoch("id", "ms"),
		"is not a function":             func(cfg *sink.Config) { cfg.Table, cfg.Function = "", "p" },
		`topic "typo" does not exist`:   func(cfg *sink.Config) { cfg.Topic, cfg.IdleTimeout = "typo", time.Millisecond },
		"group":                         func(cfg *sink.Config) { cfg.Group = "a\nb" },
	} {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		if err := sink.Run(ctx, c.config(change)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		cancel()
	}
	c.wantRows("TABLE t")
}
