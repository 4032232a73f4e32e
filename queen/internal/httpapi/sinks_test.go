//go:build long

package httpapi

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/api"
	"queenmq/store/storetest"
)

// sinkScene makes the requests of sinks for the topic shop.t, which has one record. Its database has the table public.a.
type sinkScene struct{ *secured }

func newSinkScene(t *testing.T) sinkScene {
	t.Helper()
	s := sinkScene{newSecured(t)}
	s.push()
	s.exec(`CREATE TABLE public.a ()`)
	return s
}

func (s sinkScene) exec(sql string) {
	s.t.Helper()
	_, err := storetest.Pool(s.t, s.db).Exec(s.t.Context(), sql)
	s.must(err)
}

func (s sinkScene) number(sql string) (n int64) {
	s.t.Helper()
	s.must(storetest.Pool(s.t, s.db).QueryRow(s.t.Context(), sql).Scan(&n))
	return n
}

func (s sinkScene) push() {
	s.send("", `POST push {"items":[{"queue":"shop.t","partition":"p","transactionId":"id","payload":1}]}`, 200)
}

func (s sinkScene) pop(group string) {
	s.send("", "POST pop/queue/shop.t?autoAck=true&consumerGroup="+group, 200)
}

func (s sinkScene) post(route string, body any) string {
	text, err := json.Marshal(body)
	s.must(err)
	return "POST sinks/" + route + " " + string(text)
}

// start returns the request of a sink for a table that exists.
func (s sinkScene) start(table, group string) string {
	oid := s.number(`SELECT '` + table + `'::regclass::oid::bigint`)
	return s.post("start", api.SinkStart{Topic: "shop.t", Group: group, Kind: "table", OID: uint32(oid), Name: table})
}

// run starts a sink, checks the group that it gets, and pops with that group.
func (s sinkScene) run(authorization, table, group, want string) {
	s.t.Helper()
	s.expect(authorization, s.start(table, group), 200, `"consumerGroup":"`+want+`"`)
	s.pop(want)
}

// restore gives the database another identity, as pg_restore does.
func (s sinkScene) restore() { s.exec(`REFRESH MATERIALIZED VIEW object_store_copy`) }

// shop may use the topic, and of the default groups only those that begin with its name.
func (s sinkScene) shop() string {
	return s.bearer("read:topic:shop.t", "read:group:shop.t.sink.public.a", "read:group:shop.t.sink.public.b")
}

func TestSinkKeepsItsGroupWhenItsTableIsRenamed(t *testing.T) {
	t.Parallel()
	s := newSinkScene(t)
	s.run("", "public.a", "", "sink.public.a")
	s.exec(`CREATE SCHEMA app; ALTER TABLE public.a RENAME TO b; ALTER TABLE public.b SET SCHEMA app; CREATE TABLE public.a ()`)
	storetest.NewClock(t, s.db).Advance(48 * time.Hour)
	s.run("", "app.b", "", "sink.public.a")
	s.expect("", s.start("public.a", ""), 409, "sink_conflict", "a target with another name")
	s.run("", "public.a", "second", "second")

	// The same OID is another target as a function, and has another group in another topic.
	s.expect("", strings.Replace(s.start("app.b", ""), "table", "function", 1), 200, `"sink.app.b"`)
	s.expect("", strings.Replace(s.start("app.b", ""), "shop.t", "missing", 1), 200, `"sink.app.b"`)
}

func TestSinkWithSeveralGroupsTakesTheDefaultOrIsRefused(t *testing.T) {
	t.Parallel()
	s := newSinkScene(t)
	s.run("", "public.a", "one", "one")
	s.run("", "public.a", "", "one")
	s.run("", "public.a", "two", "two")
	s.expect("", s.start("public.a", ""), 409, "sink_conflict", `group \"one\" and group \"two\"`, "--group")
	s.expect(s.bearer("read:topic:shop.t", "read:group:one"), s.start("public.a", ""), 409, `group \"one\" and a group that you may not describe`)
	s.run("", "public.a", "sink.public.a", "sink.public.a")
	s.run("", "public.a", "", "sink.public.a")
}

func TestSinkOnATableThatItsGroupHasLeftIsRefused(t *testing.T) {
	t.Parallel()
	s := newSinkScene(t)
	s.run("", "public.a", "", "sink.public.a")
	s.exec(`ALTER TABLE public.a RENAME TO old; CREATE TABLE public.a ()`)
	s.run("", "public.a", "sink.public.a", "sink.public.a")
	s.expect("", s.start("public.old", ""), 409, "sink_conflict", "went on to another target")
	s.restore()
	s.expect("", s.start("public.old", ""), 409, "sink_conflict", "went on to another target")
	s.run("", "public.a", "", "sink.public.a")
	s.run("", "public.old", "again", "again")
	s.run("", "public.old", "", "again")
}

func TestSinkContinuesInATableThatReplacesItsOwn(t *testing.T) {
	t.Parallel()
	s := newSinkScene(t)
	s.run("", "public.a", "own", "own")
	for range 3 {
		s.exec(`DROP TABLE public.a; CREATE TABLE public.a ()`)
		s.run("", "public.a", "", "own")
	}
	if n := s.number(`SELECT count(*) FROM sink_targets`); n != 1 {
		t.Errorf("%d targets are recorded, although one table exists", n)
	}
}

func TestSinkIsKnownByNameInARestoredDatabase(t *testing.T) {
	t.Parallel()
	s := newSinkScene(t)
	s.run("", "public.a", "own", "own")
	s.restore()
	s.exec(`ALTER TABLE public.a RENAME TO b; CREATE TABLE public.a ()`) // another table has got the OID
	s.run("", "public.b", "", "sink.public.b")
	s.run("", "public.a", "", "own")
}

func TestSinkNeverGetsAnotherGroupBecauseOfACLs(t *testing.T) {
	t.Parallel()
	s := newSinkScene(t)
	s.exec(`CREATE TABLE public.b (); CREATE TABLE public.c ()`)
	s.run(s.shop(), "public.a", "", "shop.t.sink.public.a")
	s.run("", "public.a", "", "shop.t.sink.public.a")
	s.expect(s.bearer("read:topic:shop.t", "read:group:sink.public.a"), s.start("public.a", ""), 403, "shop.t.sink.public.a")

	s.pop("sink.public.b") // as a sink of 0.8.0 does
	s.expect(s.shop(), s.start("public.b", ""), 403, "needs the read permission", "sink.public.b")
	s.run("", "public.b", "", "sink.public.b")

	s.expect(s.shop(), s.start("public.c", ""), 403, "sink.public.c")
	if n := s.number(`SELECT count(*) FROM sink_targets WHERE name = 'public.c'`); n != 0 {
		t.Error("a refused sink was recorded")
	}
}

func TestSinksThatStartAtOnceGetOneGroup(t *testing.T) {
	t.Parallel()
	s := newSinkScene(t)
	request := s.start("public.a", "")
	other, err := storetest.Pool(t, s.db).Begin(t.Context())
	s.must(err)
	defer func() { _ = other.Rollback(t.Context()) }()
	_, err = other.Exec(t.Context(), storetest.SQL(`SELECT sink_start('shop.t', '', 'table', 'public.a'::regclass, 'public.a', 'sink.public.a', 'first', '{first}')`))
	s.must(err)
	got := make(chan string, 1)
	go func() { got <- s.send("", request, 200) }()
	poll.Until(t, "the second sink waits or is done", func() bool {
		return len(got) > 0 || s.number(`SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event = 'advisory'`) > 0
	})
	s.must(other.Commit(t.Context()))
	if response := <-got; !strings.Contains(response, `"first"`) {
		t.Errorf("the second sink got %s", response)
	}
}

func TestDeletedGroupsOfSinksAreForgotten(t *testing.T) {
	t.Parallel()
	for name, remove := range map[string]func(sinkScene){
		"group": func(s sinkScene) { s.send("", "DELETE consumer-groups/sink.public.a", 200) },
		"topic": func(s sinkScene) {
			s.send("", "DELETE resources/queues/shop.t", 200)
			s.push()
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSinkScene(t)
			s.expect("", s.start("public.a", ""), 200, `"sink.public.a"`)
			s.send(s.shop(), s.start("public.a", ""), 403) // the group counts before its first pop
			s.pop("sink.public.a")
			remove(s)
			s.run(s.shop(), "public.a", "", "shop.t.sink.public.a")
		})
	}
}

func (s sinkScene) report(topic, group string, instance uuid.UUID, waits ...api.SinkWait) string {
	return s.post("report", api.SinkReport{Topic: topic, Group: group, Instance: instance.String(), Waits: waits})
}

func TestRowsOfSinksThatAreGoneDoNotPileUp(t *testing.T) {
	t.Parallel()
	s := newSinkScene(t)
	clock, wait := storetest.NewClock(t, s.db), api.SinkWait{Reason: "the topic is missing"}
	s.run("", "public.a", "reads", "reads")
	for _, topic := range []string{"abandoned", "awaited"} {
		s.send("", s.post("start", api.SinkStart{Topic: topic, Group: topic, Kind: "table", OID: 1, Name: "public.a"}), 200)
	}
	for range 51 {
		s.send("", s.report("abandoned", "abandoned", uuid.New(), wait), 200)
	}
	if n := s.number(`SELECT count(*) FROM sink_reports`); n != 50 {
		t.Errorf("a group has %d reports", n)
	}
	clock.Advance(2 * time.Hour)
	s.send("", s.report("awaited", "awaited", uuid.New(), wait), 200)
	kept := s.number(`SELECT count(*) FROM sink_targets WHERE group_name IN ('reads', 'awaited')`)
	if targets, reports := s.number(`SELECT count(*) FROM sink_targets`), s.number(`SELECT count(*) FROM sink_reports`); kept != 2 || targets != 2 || reports != 1 {
		t.Errorf("%d targets, of which %d are in use, and %d reports", targets, kept, reports)
	}
}

func TestWaitingSinkIsShownUntilItsReportIsReplacedOrExpires(t *testing.T) {
	t.Parallel()
	s := newSinkScene(t)
	clock, instance := storetest.NewClock(t, s.db), uuid.New()
	clock.Stop(time.Now())
	hidden := func(request, text string) {
		t.Helper()
		if got := s.send("", request, 200); strings.Contains(got, text) {
			t.Errorf("%s has %s: %s", request, text, got)
		}
	}
	s.send("", s.report("shop.t", "", instance, api.SinkWait{Reason: "no table"}), 200)
	s.expect("", "GET status", 200, `the sink of topic \"shop.t\" has waited for 0s: no table`)

	for _, group := range []string{"g", "other"} {
		var popped struct{ PartitionID, LeaseID string }
		s.must(json.Unmarshal([]byte(s.send("", "POST pop/queue/shop.t?consumerGroup="+group, 200)), &popped))
		s.send("", fmt.Sprintf(`POST ack {"partitionId":%q,"leaseId":%q,"consumerGroup":%q,"transactionId":"id","status":"retry"}`,
			popped.PartitionID, popped.LeaseID, group), 200)
	}
	at := func(reason, partition string, offset, ms int64) api.SinkWait {
		return api.SinkWait{Reason: reason, Partition: &partition, Offset: &offset, WaitedMs: ms}
	}
	report := s.report("shop.t", "g", instance,
		at("no column", "p", 0, 1000), at("longest", "p", 1, 60_000), at("elsewhere", "q", 0, 2000), api.SinkWait{Reason: "all", WaitedMs: 3000})
	s.send("", report, 200)
	clock.Advance(30 * time.Second)
	s.expect("", "GET status", 200, `in group \"g\" has waited for 1m30s at offset 1 of partition \"p\" (the longest of 4 waits): longest`)
	hidden("GET status", "no table")
	const job = "GET jobs/shop.t/id?consumerGroup=g"
	s.expect("", job, 200, `"state":"retrying"`, `"lastError":"no column"`)
	s.expect("", "GET jobs/shop.t?consumerGroup=g&state=retrying", 200, `"lastError":"no column"`)
	hidden("GET jobs/shop.t/id?consumerGroup=other", "no column")

	clock.Advance(31 * time.Second)
	hidden("GET status", "waitingSinks")
	hidden(job, "no column")

	s.send("", report, 200)
	s.pop("g")
	s.expect("", job, 200, `"state":"finished"`)
	hidden(job, "no column")
	s.send("", s.report("shop.t", "g", instance), 200)
	hidden("GET status", "waitingSinks")
}

func TestReasonOfASinkIsShownOnlyToReadersOfItsTopic(t *testing.T) {
	t.Parallel()
	s := newSinkScene(t)
	s.send("", s.report("shop.t", "g", uuid.New(), api.SinkWait{Reason: "secret"}), 200)
	for permissions, want := range map[string][2]bool{
		"read:topic:shop.t describe:group:g":     {true, true},
		"describe:topic:shop.t describe:group:g": {true, false},
		"read:topic:shop.t":                      {},
		"describe:group:g":                       {},
	} {
		response := s.send(s.bearer(strings.Fields("describe:cluster "+permissions)...), "GET status", 200)
		if got := [2]bool{strings.Contains(response, "waitingSinks"), strings.Contains(response, "secret")}; got != want {
			t.Errorf("with %s: %s", permissions, response)
		}
	}
}

func TestRequestsOfSinksHaveLimits(t *testing.T) {
	t.Parallel()
	s := newSinkScene(t)
	start := func(topic, kind, name string) string {
		return s.post("start", api.SinkStart{Topic: topic, Kind: kind, OID: 1, Name: name})
	}
	s.expect("", start("t", "view", "a"), 400, "must be table or function")
	s.expect("", start("t", "table", "a\x00"), 400, "without NUL")
	s.expect("", start("t", "table", strings.Repeat("a", 513)), 400, "1 to 512 bytes")
	s.expect("", start("t", "table", strings.Repeat("a", 245)), 400, "invalid_group", "pass --group")
	s.expect("", start("", "table", "a"), 400, "invalid_name")
	long := strings.Repeat("t", 245) // the group that begins with it is too long
	s.expect(s.bearer("read:topic:"+long, "read:group:"+long+".sink.a"), start(long, "table", "a"), 403, `\"sink.a\"`)
	s.run("", "public.a", "__QUEUE_MODE__", "__QUEUE_MODE__")
	s.run("", "public.a", "", "__QUEUE_MODE__")

	id := uuid.New()
	s.expect("", s.report("t", "g", id, make([]api.SinkWait, 21)...), 413, "too_many_items")
	s.expect("", s.report("t", "g", id, api.SinkWait{}), 400, "has no reason")
	s.expect("", s.report("t", "g", id, api.SinkWait{Reason: "why", Offset: new(int64(0))}), 400, "or neither")
	s.expect("", s.report("t", "g", id, api.SinkWait{Reason: "why", Offset: new(int64(0)), Partition: new(strings.Repeat("p", 250))}), 400, "invalid_name")
	s.expect("", `POST sinks/report {"topic":"t","instance":"1"}`, 400, "UUID")
	s.send("", s.report("t", "g", id, api.SinkWait{Reason: "\x00" + strings.Repeat("é", 2000)}), 200)
	s.expect("", "GET status", 200, ":  "+strings.Repeat("é", 999)+`"`)
}
