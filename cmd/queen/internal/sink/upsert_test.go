//go:build long

package sink_test

import (
	"encoding/binary"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/cmd/queen/internal/sink"
	"queenmq/compat/testkit/poll"
	"queenmq/queen/api"
	"queenmq/queen/client"
)

func TestUpsert(t *testing.T) {
	t.Parallel()
	newSite(t).run(t, map[string]func(*scene){
		"keys": (*scene).keys, "compound keys": (*scene).compoundKeys, "missing fields": (*scene).missingFields, "the last record wins": (*scene).lastRecordWins,
		"a key that returns": (*scene).returningKey, "equal keys": (*scene).equalKeys, "binary keys": (*scene).binaryKeys, "replays": (*scene).replays, "a replay that the log has lost": (*scene).lostReplay, "a replay before a long log": (*scene).distantReplay,
		"a replay before a skipped record": (*scene).replayBeforeSkipped, "a replay before a trimmed record": (*scene).replayBeforeTrimmed,
		"replays in one pass": (*scene).replaysInOnePass, "integer keys": (*scene).integerKeys, "fields of a schema": (*scene).schemaFields,
		"a cascade within a batch": (*scene).cascade, "a tombstone without the flag": (*scene).plainTombstone, "replays after skipped records": (*scene).replayAfterSkips,
	})
}

func (c *scene) keys() {
	c.sql("CREATE TABLE t (id uuid PRIMARY KEY, v integer)")
	id := func(n int) string { return fmt.Sprintf("a0000000-0000-0000-0000-00000000000%d", n) }
	c.produce(values(
		id(1)+`=>{"v":1}`, `"`+id(2)+`"=>{"v":2}`, `{"id":"`+id(3)+`","v":9}=>{"v":3}`, `other=>{"id":"`+id(4)+`","v":4}`, id(5)+`=>{"v":5}`,
		"A"+id(5)[1:]+"=>", id(6)+"=>", id(7)+"=>", id(7)+`=>{"v":7}`, `{"v":8}`, `no uuid=>`)...)
	c.produce(&kgo.Record{})
	c.drain(upsert)
	c.wantRows("SELECT right(id::text, 1), v FROM t ORDER BY id", "1|1", "2|2", "3|3", "4|4", "7|7")
	c.wantDeadLetters(`9:field "id" of the primary key`, "10:invalid input syntax", "11:primary key")
	c.produce(values(`{"id":"`+id(1)+`"}=>`, `"`+id(2)+`"=>`)...)
	c.drain(upsert)
	c.wantRows("SELECT v FROM t ORDER BY id", "3", "4", "7")
}

func (c *scene) compoundKeys() {
	c.sql("CREATE TABLE t (a integer, b text, PRIMARY KEY (a, b))")
	c.produce(values(`{"a":1,"b":"x"}`, `{"a":1,"b":"y"}`, `{"b":"z"}=>{"a":1}`, `1=>`)...)
	c.drain(upsert)
	c.produce(values(`{"a":1,"b":"y"}`, `{"b":"x","a":1}=>`)...)
	c.drain(upsert)
	c.wantRows("TABLE t ORDER BY b", "1|y", "1|z")
	c.wantDeadLetters("3:primary key")
}

// The keys of each record differ from those of the next as text, but not in the table.
func (c *scene) equalKeys() {
	c.sql(`CREATE COLLATION folded (provider = icu, locale = 'und-u-ks-level2', deterministic = false); CREATE DOMAIN price AS numeric(6, 2);
		CREATE TABLE t (s text COLLATE folded, n price, _timestamp timestamptz, v integer CONSTRAINT small CHECK (v < 100), PRIMARY KEY (s, n, _timestamp))`)
	for _, lines := range [][]string{
		{`{"s":"a","n":1.234}`, `{"s":"A","n":1.23}=>`, `{"s":"b","n":1.234}`},
		{`{"s":"b","n":1.231}=>`},
		{`{"s":"c","n":1,"v":101}`, `{"s":"d","n":1,"v":102}`, `{"s":"e","n":"x"}`},
		{`{"s":"C","n":"1.0"}=>`},
	} {
		records := values(lines...)
		for _, r := range records {
			r.Timestamp = time.UnixMilli(1700000000000)
		}
		c.produce(records...)
		c.drainAnyway(upsert)
	}
	c.sql("ALTER TABLE t DROP CONSTRAINT small")
	c.replay()
	c.drain(upsert)
	c.wantRows("SELECT s, v FROM t", "d|102")
	c.wantDeadLetters("6:invalid input")
}

func (c *scene) returningKey() {
	c.sql(`CREATE TABLE t (id integer PRIMARY KEY, v integer); CREATE TABLE children (id integer REFERENCES t ON DELETE CASCADE);
		INSERT INTO t VALUES (1, 0), (2, 0); INSERT INTO children VALUES (1), (2)`)
	c.produce(values(`1=>`, `1=>{"v":1}`, `2=>{"v":2}`, `3=>{"v":3}`, `3=>`)...)
	c.drain(upsert)
	c.wantRows("TABLE t ORDER BY id", "1|1", "2|2")
	c.wantRows("TABLE children", "2")
}

func (c *scene) binaryKeys() {
	c.sql("CREATE TABLE t (id bytea PRIMARY KEY)")
	c.produce(values("\x00\x01\x02\x03\x04\x05=>{}", "text=>{}", "\xff=>{}", "\xff=>")...)
	c.drain(upsert)
	c.wantRows("TABLE t ORDER BY id", `\x000102030405`, `\x74657874`)
}

func (c *scene) missingFields() {
	c.admin(`CREATE TABLE APP.t (_key text PRIMARY KEY, n serial, a integer DEFAULT 7, b integer, notes text);
		GRANT SELECT, INSERT, UPDATE (n, a, b) ON APP.t TO APP; GRANT USAGE ON APP.t_n_seq TO APP`)
	c.produce(values(`x=>{"a":1,"b":1}`, `y=>{"a":1,"b":1}`)...)
	c.drain(upsert)
	c.admin("UPDATE APP.t SET notes = 'mine'")
	c.produce(values(`x=>{}`, `y=>{"a":2}`, `z=>{"n":50}`)...)
	c.drain(upsert)
	c.wantRows("TABLE t ORDER BY _key", "x|1|1|1|mine", "y|2|2|1|mine", "z|50|7||")
	c.produce(values(`x=>{}`, `y=>{"a":3}`)...)
	c.drain(upsert, func(cfg *sink.Config) { cfg.ReplaceRows = true })
	c.wantRows("TABLE t ORDER BY _key", "x|1|7||mine", "y|2|3||mine", "z|50|7||")
}

func (c *scene) schemaFields() {
	c.sql("CREATE TABLE t (id integer PRIMARY KEY, count integer, name text, seen_at timestamptz NOT NULL DEFAULT 'epoch', notes text)")
	c.sql("INSERT INTO t SELECT generate_series(1, 2), 5, 'old', now(), 'mine'")
	proto := c.register("p", "PROTOBUF", `syntax = "proto3"; import "google/protobuf/timestamp.proto";
		message R { int32 id = 1; int32 count = 2; optional string name = 3; google.protobuf.Timestamp seenAt = 4; optional string other = 5; }`)
	jsonSchema := c.register("j", "JSON", `{"$ref":"#/definitions/R","definitions":{"R":{"properties":{"id":{},"name":{}}}}}`)
	c.produce(&kgo.Record{Value: append(proto, 0, 0x08, 1)}, &kgo.Record{Value: append(jsonSchema, `{"id":2}`...)})
	c.drain(upsert)
	c.wantRows("SELECT id, count, name, seen_at = 'epoch', notes FROM t ORDER BY id", "1|0||t|mine", "2|5||f|mine")
}

func (c *scene) cascade() {
	c.sql("CREATE TABLE t (id integer PRIMARY KEY, parent integer REFERENCES t ON DELETE CASCADE); INSERT INTO t VALUES (1, NULL), (2, 1)")
	c.produce(values(`2=>`, `1=>`, `1=>{"parent":null}`, `2=>{"parent":1}`, `3=>{"parent":1}`)...)
	c.drain(upsert)
	c.wantRows("TABLE t ORDER BY id", "1|", "2|1", "3|1")
}

func (c *scene) plainTombstone() {
	c.sql("CREATE TABLE t (id integer PRIMARY KEY)")
	c.produce(values(`1=>{"id":1}`, `1=>`, `2=>`)...)
	c.drain()
	c.wantRows("TABLE t", "1")
	c.wantDeadLetters("1:use --upsert")
}

func (c *scene) integerKeys() {
	c.sql(`CREATE TABLE t (id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, v integer)`)
	long := func(n int64) string { return string(binary.BigEndian.AppendUint64(nil, uint64(n))) }
	c.produce(values("1234=>{}", "123\n=>{}", "\x00\x00\x00\x07=>{}", "\xff\xfe=>{}", long(1<<40)+"=>{}", `{"id":5}`, long(5)+"=>", "abcd=>{}")...)
	c.drain(upsert)
	c.wantRows("SELECT id FROM t ORDER BY id", "-2", "7", "123", "1234", "1099511627776")
	c.wantDeadLetters(`7:column "id"`)

	// With the schema of another topic, these bytes are the key 8192.
	ambiguous := append(c.register("other", "AVRO", `"long"`), 0x80, 0x80, 0x01)
	c.sql(fmt.Sprintf("DELETE FROM t; INSERT INTO t OVERRIDING SYSTEM VALUE VALUES (8192), (%d), (%d)", binary.BigEndian.Uint64(ambiguous), 0x31323334))
	c.produce(&kgo.Record{Key: ambiguous}, &kgo.Record{Key: []byte("1234")})
	stop := c.start(upsert)
	c.awaitLog("could be an integer of 8 bytes")
	c.withoutLease(stop)
	c.drain(upsert, func(cfg *sink.Config) { cfg.IntegerKeys = true })
	c.wantRows("SELECT id FROM t", "8192")

	c.register("key", "AVRO", `"long"`)
	c.produce(&kgo.Record{Key: ambiguous})
	c.drain(upsert)
	c.wantRows("TABLE t")
}

// The table is the same for any division into batches, also with another unique column and with bad records.
func (c *scene) lastRecordWins() {
	c.sql("CREATE TABLE t (id integer PRIMARY KEY, v integer UNIQUE CHECK (v % 41 > 0))")
	seed := rand.Uint64()
	c.Log("seed", seed)
	r, last := rand.New(rand.NewPCG(seed, 0)), map[int]int{}
	var records []*kgo.Record
	for v := range 2000 {
		id := r.IntN(60)
		record := &kgo.Record{Partition: int32(id % 2), Key: fmt.Append(nil, id)}
		record.Value = fmt.Appendf(nil, `{"v":%d}`, v)
		if r.IntN(5) == 0 {
			record.Value = nil
			delete(last, id)
		} else if v%41 > 0 {
			last[id] = v
		}
		records = append(records, record)
	}
	c.produce(records...)
	c.drain(upsert)
	var want []string
	for id := range 60 {
		if v, ok := last[id]; ok {
			want = append(want, fmt.Sprint(id, "|", v))
		}
	}
	c.wantRows("TABLE t ORDER BY id", want...)
}

func (c *scene) replays() {
	c.sql("CREATE TABLE t (id integer PRIMARY KEY, v integer CONSTRAINT small CHECK (v < 100))")
	for _, lines := range [][]string{
		{`{"id":1,"v":1}`, `{"id":4,"v":4}`},
		{`{"id":1,"v":101}`, `{"id":2,"v":102}`, `3=>{"v":103}`, `{"id":4,"v":104}`},
		{`{"id":2,"v":2}`, `3=>`, `{"id":4,"v":204}`},
	} {
		c.produce(values(lines...)...)
		c.drainAnyway(upsert)
	}
	c.wantDeadLetters("2:small", "3:small", "4:small", "5:small", "8:small")
	c.sql("ALTER TABLE t DROP CONSTRAINT small")
	c.replay()
	c.drain(upsert)
	c.wantRows("TABLE t ORDER BY id", "1|101", "2|2", "4|204")
	c.wantDeadLetters()
}

func (c *scene) lostReplay() {
	c.sql("CREATE TABLE t (id integer PRIMARY KEY, v integer CONSTRAINT small CHECK (v < 100))")
	for _, lines := range [][]string{{`{"id":1,"v":101}`, `{"id":2,"v":102}`}, {`1=>`}} {
		c.produce(values(lines...)...)
		c.drainAnyway(upsert)
	}
	_, err := c.api.Purge(c.Context(), c.name, api.PurgeRequest{})
	c.must(err)
	c.produce(values(`{"id":2,"v":2}`)...)
	c.drain(upsert)
	c.sql("ALTER TABLE t DROP CONSTRAINT small")
	c.replay()
	c.drainAnyway(upsert)
	c.wantRows("TABLE t", "2|2")
	c.wantDeadLetters("0:no longer has all later records")
}

func (c *scene) replayBeforeSkipped() {
	c.sql("CREATE TABLE t (id integer PRIMARY KEY, v integer CONSTRAINT small CHECK (v < 100))")
	c.produce(values(`{"id":1,"v":101}`)...)
	c.drainAnyway(upsert)
	c.produce(values("2=>\x00\x00\x00\x00\x09{}")...)
	_, err := c.api.Seek(c.Context(), c.group(), c.name, api.SeekRequest{ToEnd: true})
	c.must(err)
	c.sql("ALTER TABLE t DROP CONSTRAINT small")
	c.replay()
	c.drain(upsert)
	c.wantRows("TABLE t", "1|101")
}

// The later record is several pages on, and the log ends in a transaction's marker.
func (c *scene) distantReplay() {
	c.sql("CREATE TABLE t (id integer PRIMARY KEY, v integer CONSTRAINT small CHECK (v < 100), padding text)")
	c.produce(values(`{"id":1,"v":101}`, `{"id":2,"v":102}`)...)
	c.drainAnyway(upsert)
	c.must(c.producer(kgo.ProducerBatchCompression(kgo.NoCompression())).ProduceSync(c.Context(),
		values(slices.Repeat([]string{fmt.Sprintf(`{"id":3,"padding":"%100000d"}`, 0)}, 60)...)...).FirstErr())
	producer := c.producer(kgo.TransactionalID(c.name))
	for i, end := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort} {
		c.must(producer.BeginTransaction())
		c.must(producer.ProduceSync(c.Context(), values(fmt.Sprintf(`{"id":%d,"v":1}`, i+1))...).FirstErr())
		c.must(producer.EndTransaction(c.Context(), end))
	}
	c.drain(upsert)
	c.sql("ALTER TABLE t DROP CONSTRAINT small")
	c.replay()
	c.drain(upsert)
	c.wantRows("SELECT id, v FROM t ORDER BY id", "1|1", "2|102", "3|")
}

// A job queue deletes finished records behind an unfinished one. The log then has the replay, but not the record after it.
func (c *scene) replayBeforeTrimmed() {
	c.sql("CREATE TABLE t (id integer PRIMARY KEY, v integer CONSTRAINT small CHECK (v < 100))")
	queue := c.name + "jobs"
	_, err := c.api.Configure(c.Context(), api.ConfigureRequest{Queue: queue, Options: []byte(`{"deleteCompleted":true,"order":"none"}`)})
	c.must(err)
	for _, payload := range []string{`{"id":1,"v":101}`, `{"id":1,"v":1}`, `{"id":2,"v":2}`} {
		c.push(queue, "", payload)
	}
	jobs := func(cfg *sink.Config) { cfg.Topic, cfg.Upsert = queue, true }
	c.drain(jobs)
	popped, err := c.api.Pop(c.Context(), queue, "", url.Values{"batch": {"3"}, "leaseSeconds": {"3600"}, "wait": {"true"}})
	c.must(err)
	later := popped.Messages[1]
	_, err = c.api.Ack(c.Context(), api.Ack{TransactionID: later.TransactionID, PartitionID: later.PartitionID, LeaseID: later.LeaseID, Status: "completed"})
	c.must(err)
	poll.Until(c, "the later record is trimmed", func() bool {
		return c.admin("SELECT count(*) FROM queen.log_trims WHERE partition_id = "+fmt.Sprint(later.PartitionID)) != "0"
	})
	c.sql("ALTER TABLE t DROP CONSTRAINT small")
	_, _, err = c.api.ReplayAllDeadLetters(c.Context(), api.ReplayRequest{Queue: queue}, nil)
	c.must(err)
	c.drainAnyway(jobs)
	c.wantRows("TABLE t ORDER BY id", "1|1", "2|2")
	c.awaitLog("no longer has all later records")
}

// Each replay is in a batch of its own, and all of them together read the log once.
func (c *scene) replaysInOnePass() {
	c.sql("CREATE TABLE t (id integer PRIMARY KEY, v integer CONSTRAINT small CHECK (v < 100), padding text)")
	for id := range 5 {
		c.produce(values(fmt.Sprintf(`{"id":%d,"v":101}`, id), fmt.Sprintf(`{"id":9,"padding":"%100000d"}`, 0))...)
	}
	c.drain(upsert)
	c.sql("ALTER TABLE t DROP CONSTRAINT small")

	var fetched atomic.Int64
	target, err := url.Parse(c.broker.HTTPURL())
	c.must(err)
	counting := httputil.NewSingleHostReverseProxy(target)
	counting.ErrorLog, counting.ModifyResponse = log.New(io.Discard, "", 0), func(r *http.Response) error {
		if strings.HasSuffix(r.Request.URL.Path, "/fetch") {
			fetched.Add(r.ContentLength)
		}
		return nil
	}
	server := httptest.NewServer(counting)
	c.Cleanup(server.Close)
	brokers, err := client.NewBrokers(client.Config{URL: server.URL}, nil)
	c.must(err)
	c.Cleanup(brokers.Close)
	c.start(upsert, func(cfg *sink.Config) { cfg.Brokers = brokers })
	for n := range 5 {
		_, err := c.api.ReplayDeadLetters(c.Context(), api.ReplayRequest{Queue: c.name, Limit: new(1)})
		c.must(err)
		c.awaitRows("SELECT count(*) FROM t WHERE v = 101", fmt.Sprint(n+1))
	}
	if inBase64 := int64(500_000 * 4 / 3); fetched.Load() < inBase64 || fetched.Load() > inBase64*11/10 {
		c.Errorf("the sink has fetched %d bytes of a log with %d", fetched.Load(), inBase64)
	}
}

// The sink cannot know that later records were skipped, and must neither lose a replay nor revive a row.
func (c *scene) replayAfterSkips() {
	c.sql("CREATE TABLE t (id integer PRIMARY KEY, v integer CONSTRAINT small CHECK (v < 100)); INSERT INTO t VALUES (2, 0)")
	c.produce(values(`{"id":1,"v":101}`)...)
	c.drainAnyway(upsert)
	skip := func(lines ...string) {
		c.produce(values(lines...)...)
		_, err := c.api.Seek(c.Context(), c.group(), c.name, api.SeekRequest{ToEnd: true})
		c.must(err)
	}
	skip(event("t", "null", "null"))
	c.produce(values(`{"id":2,"v":102}`, `{"id":3,"v":103}`)...)
	c.drainAnyway(upsert)
	skip(`{"id":2,"v":2,"unknown":1}`, `{"id":3,"v":3}`)
	c.sql("ALTER TABLE t DROP CONSTRAINT small")
	c.replay()
	c.drainAnyway(upsert)
	c.wantRows("TABLE t", "2|0")
	c.wantDeadLetters("0:has a truncate", "2:may or may not have been written", "3:has later records, but does not exist")
}
