//go:build long

package sink_test

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/cmd/queen/internal/sink"
)

// capture holds records of the real Debezium, and the rows of its source table afterwards. See TestDebeziumFillsATableThroughTheSink.
type capture struct {
	Columns []string
	Schemas map[uint32]string
	Records []struct{ Key, Value []byte }
	Rows    [][]*string
}

func TestTheTableEqualsDebeziumsSource(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	source, err := os.ReadFile("testdata/debezium/source.sql")
	if err != nil {
		t.Fatal(err)
	}
	s.newScene(t).admin(string(source) + "; GRANT SELECT ON source TO PUBLIC")
	tests := map[string]func(*scene){}
	for _, format := range []string{"json", "flat", "rewrite", "schemaless", "connect", "avro"} {
		tests[format] = func(c *scene) { c.copyCapture(format, true) }
		if format != "flat" { // its records do not say that they are changes
			tests[format+" without a flag"] = func(c *scene) { c.copyCapture(format, false) }
		}
	}
	s.run(t, tests)
}

func (c *scene) copyCapture(format string, withUpsert bool) {
	compressed, err := os.ReadFile("testdata/debezium/" + format + ".json.gz")
	c.must(err)
	reader, err := gzip.NewReader(bytes.NewReader(compressed))
	c.must(err)
	var captured capture
	c.must(json.NewDecoder(reader).Decode(&captured))

	prefixes := map[uint32][]byte{}
	for id, schema := range captured.Schemas {
		prefixes[id] = c.register(fmt.Sprint(id), "AVRO", schema)
	}
	var records []*kgo.Record
	for _, r := range captured.Records {
		for _, data := range [][]byte{r.Key, r.Value} {
			if len(data) > 0 && data[0] == 0 {
				copy(data, prefixes[binary.BigEndian.Uint32(data[1:])])
			}
		}
		records = append(records, &kgo.Record{Key: r.Key, Value: r.Value})
	}
	c.produce(records...)
	c.sql("CREATE TABLE t (LIKE public.source INCLUDING ALL)")
	c.drain(func(cfg *sink.Config) { cfg.Upsert = withUpsert })
	c.wantDeadLetters()

	var rows [][]*string
	c.must(json.Unmarshal([]byte(c.sql("SELECT jsonb_agg(ARRAY["+strings.Join(captured.Columns, "::text, ")+"::text] ORDER BY id) FROM t")), &rows))
	if len(rows) != len(captured.Rows) {
		c.Fatalf("the table has %d rows, want %d", len(rows), len(captured.Rows))
	}
	for i, row := range rows {
		for k, cell := range row {
			got, _ := json.Marshal(cell)
			if want, _ := json.Marshal(captured.Rows[i][k]); !bytes.Equal(got, want) {
				c.Errorf("row %s, column %s: got %.100s, want %.100s", *row[0], captured.Columns[k], got, want)
			}
		}
	}
}

func TestConnectsFormats(t *testing.T) {
	t.Parallel()
	newSite(t).run(t, map[string]func(*scene){
		"the envelope": (*scene).envelope, "envelopes that the table keeps": (*scene).keptEnvelopes, "a truncate": (*scene).truncate,
		"a value that is unavailable": (*scene).unavailableValue, "events without a primary key": (*scene).eventsWithoutKey,
		"a marked deletion": (*scene).markedDeletion, "the default modes without a schema": (*scene).defaultModesWithoutSchema,
		"keys without a schema": (*scene).keysWithoutSchema, "events for a table with the key": (*scene).eventsWithKeyColumn,
	})
}

func inEnvelope(fields, payload string) string {
	return `{"schema":{"type":"struct","fields":[` + fields + `]},"payload":` + payload + `}`
}

func event(op, before, after string) string {
	return fmt.Sprintf(`{"before":%s,"after":%s,"source":{"connector":"postgresql"},"op":%q,"ts_ms":1}`, before, after, op)
}

func (c *scene) envelope() {
	c.sql("CREATE TABLE t (id bigint PRIMARY KEY, price numeric, at timestamptz, millis bigint, nested jsonb, payload text, notes text DEFAULT 'kept')")
	const (
		price  = `"type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"2"}`
		at     = `"type":"int64","name":"org.apache.kafka.connect.data.Timestamp"`
		fields = `{"field":"price",` + price + `},{"field":"at",` + at + `},{"field":"millis",` + at + `},{"field":"payload","type":"string"},` +
			`{"field":"nested","type":"struct","fields":[{"field":"prices","type":"array","items":{` + price + `}}]}`
	)
	key := func(id int) string { return fmt.Sprintf(`{"schema":{"type":"int64"},"payload":%d}=>`, id) }
	full := inEnvelope(fields, `{"price":"BOI=","at":1700000000123,"millis":5,"payload":"p","nested":{"prices":["/w=="]}}`)
	c.produce(values(
		key(1)+full, key(2)+full, key(3)+full, key(4)+full,
		key(2)+inEnvelope(fields, `{"price":1.5,"payload":null}`), // the schema has the other fields
		key(3), inEnvelope(`{"field":"id","type":"int64"}`, `{"id":4}`)+`=>{"schema":null,"payload":null}`,
		key(5)+`{ "payload": {"payload": "spaced"}, "schema": {"type": "struct"} }`,
		key(6)+full+" trailing", key(7)+inEnvelope(fields, `{"price":"?","payload":""}`),
		key(8)+inEnvelope(`{"field":"nested","type":"array","items":{"type":"bytes","name":"io.debezium.data.Bits","parameters":{"length":"16000"}}}`,
			`{"payload":"","nested":[""`+strings.Repeat(`,""`, 100)+`]}`))...)
	c.drain(upsert)
	c.wantRows("TABLE t ORDER BY id", `1|12.50|2023-11-14 22:13:20.123+00|5|{"prices": ["-0.01"]}|p|kept`, "2|1.5|||||kept", "5|||||spaced|kept")
	c.wantDeadLetters("8:not JSON", `9:column "price"`, "10:too large")
}

func (c *scene) keptEnvelopes() {
	c.sql(`CREATE TABLE t (_offset bigint, id integer, _value jsonb); CREATE TABLE events (_offset bigint, op text, before jsonb, after jsonb);
		CREATE TABLE payloads (_offset bigint, payload jsonb)`)
	c.produce(values(inEnvelope("", event("c", "null", `{"id":1}`)), inEnvelope("", event("d", `{"id":1}`, "null")))...)
	for _, table := range []string{"t", "events", "payloads"} {
		c.drain(func(cfg *sink.Config) { cfg.Table, cfg.IgnoreUnknownFields = table, true })
	}
	c.wantRows("SELECT id, _value #>> '{payload,op}' FROM t ORDER BY _offset", "1|c", "1|d")
	c.wantRows("TABLE events ORDER BY 1", `0|c||{"id": 1}`, `1|d|{"id": 1}|`)
	c.wantRows("SELECT payload ->> 'op' FROM payloads ORDER BY _offset", "c", "d")
}

func (c *scene) truncate() {
	c.sql("CREATE TABLE t (id integer PRIMARY KEY)")
	c.produce(values(`1=>`+event("c", "null", `{"id":1}`), event("t", "null", "null"), `2=>`+event("c", "null", `{"id":2}`))...)
	c.start(upsert, func(cfg *sink.Config) { cfg.IgnoreUnknownFields = true })
	c.awaitLog("Debezium's event for a TRUNCATE")
	c.wantRows("TABLE t", "1")
}

func (c *scene) unavailableValue() {
	c.sql("CREATE TABLE t (id integer PRIMARY KEY, n integer, body text)")
	c.produce(values(`1=>{"n":1,"body":"long"}`, `1=>{"n":2,"body":"__debezium_unavailable_value"}`, `2=>{"n":3,"body":"__debezium_unavailable_value"}`)...)
	c.produce(values(`1=>{"id":"__debezium_unavailable_value","n":4,"body":"__debezium_unavailable_value"}`)...)
	c.drain(ordered, func(cfg *sink.Config) { cfg.ReplaceRows = true })
	c.wantRows("TABLE t", "1|4|long")
	c.wantDeadLetters("2:REPLICA IDENTITY FULL")
}

func (c *scene) eventsWithoutKey() {
	c.sql("CREATE TABLE t (n serial PRIMARY KEY, id integer)")
	c.produce(values(event("r", "null", `{"id":1}`), event("u", "null", `{"id":1}`))...)
	c.start()
	c.awaitLog("has no primary key among its fields")
	c.wantRows("SELECT id FROM t", "1")
}

func (c *scene) markedDeletion() {
	c.sql("CREATE TABLE t (id integer PRIMARY KEY, __deleted boolean); CREATE TABLE log (_offset bigint, id integer, __op text)")
	c.produce(values(`1=>{"id":1,"__deleted":"false","__op":"c"}`, `1=>{"id":1,"__deleted":"true","__op":"d"}`)...)
	c.drain(upsert)
	c.drain(func(cfg *sink.Config) { cfg.Table = "log" })
	c.wantRows("TABLE t", "1|t")
	c.wantRows("TABLE log ORDER BY 1", "0|1|c", "1|1|d")
}

// Without a schema, only a date says what it counts.
func (c *scene) defaultModesWithoutSchema() {
	c.sql("CREATE TABLE t (id integer PRIMARY KEY, day date, at timestamp, price numeric)")
	for _, row := range []string{`{"id":1,"day":19782}`, `{"id":2,"at":1700000000123456}`, `{"id":3,"price":"BOI="}`, `{"id":4,"price":{"scale":1,"value":"Dw=="}}`} {
		c.produce(values("k=>" + event("c", "null", row))...)
	}
	c.drain()
	c.wantDeadLetters("1:--epoch", "2:decimal.handling.mode=string")
	c.replay()
	c.drain(epoch("", "us"))
	c.wantRows("TABLE t ORDER BY id", "1|2024-02-29||", "2||2023-11-14 22:13:20.123456|", "4|||1.5")
}

func (c *scene) keysWithoutSchema() {
	c.sql("CREATE TABLE t (day date PRIMARY KEY); INSERT INTO t VALUES ('2024-02-29'); CREATE TABLE raw (id bytea PRIMARY KEY); INSERT INTO raw VALUES ('\\x0102')")
	c.produce(values(`{"day":19782}=>` + event("d", `{"day":19782}`, "null"))...)
	c.drain(upsert)
	c.produce(values(`{"id":"AQI="}=>`)...)
	c.drain(upsert, func(cfg *sink.Config) { cfg.Table, cfg.Group = "raw", c.group() })
	c.wantRows("SELECT (SELECT count(*) FROM t), (SELECT count(*) FROM raw)", "0|0")
}

func (c *scene) eventsWithKeyColumn() {
	c.sql("CREATE TABLE t (_key text PRIMARY KEY, id integer)")
	c.produce(values("1=>"+event("c", "null", `{"id":1}`), "1=>"+event("d", `{"id":1}`, "null"), "1=>")...)
	stop := c.start()
	c.awaitLog("Pass --upsert to apply the events")
	c.withoutLease(stop)
	c.drain(upsert)
	c.wantRows("TABLE t")
}
