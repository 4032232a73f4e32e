//go:build long

package sink_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/queen/api"
)

func TestUpsert(t *testing.T) {
	t.Parallel()
	newSite(t).run(t, map[string]func(*scene){
		"keys": (*scene).keys, "compound keys": (*scene).compoundKeys, "missing fields": (*scene).missingFields, "the last record wins": (*scene).lastRecordWins,
		"a key that returns": (*scene).returningKey, "equal keys": (*scene).equalKeys, "binary keys": (*scene).binaryKeys, "replays": (*scene).replays, "a replay that the log has lost": (*scene).lostReplay, "a replay before a long log": (*scene).distantReplay,
		"a replay before a skipped record": (*scene).replayBeforeSkipped,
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
		c.drain(upsert)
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
	c.wantRows("TABLE t ORDER BY _key", "x|1|7||mine", "y|2|2||mine", "z|50|7||")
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
		c.drain(upsert)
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
		c.drain(upsert)
	}
	_, err := c.api.Purge(c.Context(), c.name, api.PurgeRequest{})
	c.must(err)
	c.produce(values(`{"id":2,"v":2}`)...)
	c.drain(upsert)
	c.sql("ALTER TABLE t DROP CONSTRAINT small")
	c.replay()
	c.drain(upsert)
	c.wantRows("TABLE t", "2|2")
	c.wantDeadLetters("0:no longer has this record")
}

func (c *scene) replayBeforeSkipped() {
	c.sql("CREATE TABLE t (id integer PRIMARY KEY, v integer CONSTRAINT small CHECK (v < 100))")
	c.produce(values(`{"id":1,"v":101}`)...)
	c.drain(upsert)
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
	c.drain(upsert)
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
