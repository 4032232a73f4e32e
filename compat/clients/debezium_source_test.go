//go:build clients

package clients

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
)

// sourceColumn is a column of the table that Debezium captures. Values that some format cannot carry have
// columns of their own, so that the format is still tested with the type's other values.
type sourceColumn struct {
	name, definition string
	// random is an SQL expression for a random value. It may be empty.
	random string
	// edges are values in PostgreSQL's text format. Both the snapshot and the stream have each of them.
	edges []string
}

const (
	randomText      = `md5(random()::text)`
	randomInteger   = `floor(random() * 4e9 - 2e9)::integer`
	randomTime      = `time '00:00' + random() * interval '23:59:59'`
	randomTimestamp = `timestamp '1900-01-01' + random() * interval '73000 days'`
)

func column(name, definition, random string, edges ...string) sourceColumn {
	return sourceColumn{name, definition, random, edges}
}

var smallColumns = []sourceColumn{
	column("c_smallint", "smallint", `random() * 60000 - 30000`, "0", "-32768", "32767"),
	column("c_integer", "integer", randomInteger, "0", "-2147483648", "2147483647"),
	column("c_bigint", "bigint", `random() * 18e18 - 9e18`, "9007199254740993", "-9223372036854775808", "9223372036854775807"),
	column("c_decimal", "numeric(12,2)", `random() * 2e6 - 1e6`, "0", "-0.01", "1.28", "-1.28", "9999999999.99", "100"),
	column("c_numeric", "numeric", `(random() - 0.5)::numeric * 7`, "0", "-1.5", "1000000", "0.00000000000000000001", "123456789012345678901234567890.123456789"),
	column("c_numeric_zeros", "numeric", "", "1.500", "0.00", "-100.0"),
	column("c_numeric_nan", "numeric", "", "NaN", "Infinity", "-Infinity"),
	column("c_real", "real", `random() * 2e3 - 1e3`, "0.1", "-0", "1e7", "3.4028235e38", "1e-45", "NaN", "Infinity", "-Infinity"),
	column("c_double", "double precision", `random() * 2e9 - 1e9`, "0.1", "-0", "1e7", "1.7976931348623157e308", "5e-324", "NaN", "Infinity", "-Infinity"),
	column("c_money", "money", `(random() * 2e6 - 1e6)::numeric`, "0", "-0.01", "1234.56", "-1234.56",
		"92233720368547758.07", "-92233720368547758.08"),
	column("c_boolean", "boolean", "", "true", "false"),

	column("c_text", "text", randomText, "", "null", "NULL", ` "quoted" 'and' \back\slash `, "line\nbreak\ttab\r", "žluťoučký 日本語 🐝", `{"a": 1}`, "AQID", `\N`),
	column("c_varchar", "varchar(10)", `left(`+randomText+`, 7)`, "", "trailing  ", "日本語日本語日本語日"),
	column("c_char", "char(5)", `left(`+randomText+`, 3)`, "", " a", "abcde"),
	column("c_bytea", "bytea", `decode(`+randomText+`, 'hex')`, `\x`, `\x00`, `\xfffefd`, "text"),
	column("c_uuid", "uuid", randomText, "00000000-0000-0000-0000-000000000000", "ffffffff-ffff-ffff-ffff-ffffffffffff"),
	column("c_json", "json", `json_build_object('n', random())`, `{"b":1,  "a":[1.0, null], "b":2}`, `[]`, `"text"`, `"{\"a\": 1}"`, `null`, `1e3`, `true`),
	column("c_jsonb", "jsonb", `jsonb_build_array(random(), `+randomText+`)`,
		`{"a": {"b": [1.10, null, "é\n"]}}`, `{}`, `[1, "two"]`, `"text"`, `"{\"a\": 1}"`, `""`, `null`, `12345678901234567890.5`, `false`),
	column("c_xml", "xml", `xmlelement(name a, `+randomText+`)`, `<a b="c">d &amp; é</a>`, "text <b/>"),
	column("c_enum", "mood", "", "sad", "so, so", "happy"),
	column("c_domain", "percent", `random() * 100`, "0", "100"),
	column("c_citext", "citext", `upper(`+randomText+`)`, "MiXed", ""),

	column("c_date", "date", randomTimestamp, "1970-01-01", "1969-12-31", "2024-02-29", "9999-12-31",
		"1582-10-10", "0001-12-31 BC", "0044-03-15 BC", "infinity", "-infinity"),
	column("c_time3", "time(3)", randomTime, "00:00:00", "23:59:59.999", "12:00:00.5"),
	column("c_time", "time", randomTime, "00:00:00", "23:59:59.999999", "00:00:00.000001"),
	column("c_time_24", "time", "", "24:00:00"),
	column("c_timetz", "timetz", `(`+randomTime+`)::text || '+00'`, "00:00:00+00", "23:59:59.999999+00"),
	column("c_timetz_offset", "timetz", "", "12:30:00+02", "01:00:00.25+05:30", "23:00:00-08"),
	column("c_timestamp3", "timestamp(3)", randomTimestamp, "1970-01-01", "1969-12-31 23:59:59.999", "9999-12-31 23:59:59.999",
		"0044-03-15 12:00:00 BC", "12345-06-07 08:09:10.123", "infinity", "-infinity"),
	column("c_timestamp", "timestamp", randomTimestamp, "1970-01-01", "1969-12-31 23:59:59.999999", "0001-01-01 00:00:00.000001", "9999-12-31 23:59:59.999999",
		"0044-03-15 12:00:00 BC", "12345-06-07 08:09:10.123456", "infinity", "-infinity"),
	column("c_timestamptz", "timestamptz", randomTimestamp, "1970-01-01 00:00+00", "1969-12-31 23:59:59.999999+00", "2026-01-02 12:30+05:30", "1883-11-18 12:00-08", "infinity", "-infinity",
		"0044-03-15 12:00:00+00 BC", "12345-06-07 08:09:10.123456+00"),
	// Debezium computes MicroDuration in floating point, which is exact for multiples of 1/64 s.
	column("c_interval", "interval", `round((random() * 2 - 1) * 86399 * 64) * interval '15625 microseconds'`, "0", "00:00:00.000001", "-00:00:00.5", "23:59:59.999999", "-01:02:03.456789"),
	column("c_interval_days", "interval", `make_interval(months => (random() * 40 - 20)::integer, days => (random() * 80 - 40)::integer, secs => random() * 1e5)`,
		"1 day", "24:00:00", "1 mon", "1 year 2 mons 3 days 04:05:06.789", "-1 year +2 days -00:00:01.5", "1000:00:00", "-18:52:47.844252"),

	column("c_inet", "inet", `inet '10.0.0.0' + (random() * 1e6)::integer`, "192.168.0.1/24", "2001:db8::1"),
	column("c_cidr", "cidr", "", "10.0.0.0/8", "192.168.0.1/32", "2001:db8::/32"),
	column("c_macaddr", "macaddr", `left(`+randomText+`, 12)`, "08:00:2b:01:02:03"),
	column("c_bit", "bit(1)", "", "0", "1"),
	column("c_bits", "bit(10)", randomInteger, "0000000000", "0000000001", "1000000000", "0011111111", "1111111111"),
	column("c_varbit", "varbit", `B'1' || (`+randomInteger+`)::bit(12)`, "1", "10", "10000000", "100000001"),
	column("c_varbit_zeros", "varbit", "", "", "0", "00", "0010", "010"),
	column("c_point", "point", `point(random() * 360 - 180, random())`, "(0,0)", "(-1.5,1e20)"),
	column("c_int4range", "int4range", `int4range(-5, (random() * 100)::integer)`, "empty", "(,)", "[1,10]", "(,5)"),
	column("c_tstzrange", "tstzrange", `tstzrange(`+randomTimestamp+`, NULL)`, "empty", `["1969-01-01 00:00+02","2026-01-02 03:04:05.678+00")`, "[-infinity,infinity]"),
	column("c_ltree", "ltree", `'top.' || `+randomText, "", "a", "Top.Science.Astronomy"),
	column("c_hstore", "hstore", `hstore('k', `+randomText+`)`, "", `a=>1, b=>NULL, c=>"NULL"`, `"with \"quote\", =>"=>"back\\slash", "é"=>""`),

	column("c_integers", "integer[]", `ARRAY[`+randomInteger+`, `+randomInteger+`]`, "{}", "{1,NULL,-3}"),
	column("c_texts", "text[]", `ARRAY[`+randomText+`]`, "{}", `{a,NULL,"NULL",""}`, `{"with,comma","\"quote\"","back\\slash","{é}"," "}`),
	column("c_decimals", "numeric(8,3)[]", `ARRAY[random() * 2e3 - 1e3]`, "{}", "{1.5,NULL,-0.001,99999.999}"),
	column("c_uuids", "uuid[]", `ARRAY[`+randomText+`]`, "{}", "{a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11,NULL}"),
	column("c_timestamps3", "timestamp(3)[]", `ARRAY[`+randomTimestamp+`]`, "{}", `{"1969-12-31 23:59:59.999",NULL}`),
	column("c_timestamps", "timestamp[]", `ARRAY[`+randomTimestamp+`]`, "{}", `{"1969-12-31 23:59:59.999999",NULL,"2026-01-02 03:04:05"}`),

	column("c_default", "text DEFAULT 'fallback'", randomText, "fallback", ""),
	// This field is optional but never null, so Avro keeps it. Its union has null as the second branch.
	column("c_default_checked", "integer DEFAULT 5 CHECK (c_default_checked IS NOT NULL)", randomInteger, "0", "5"),
	column("c_required", "integer NOT NULL DEFAULT 7", randomInteger, "0", "7"),
}

// largeColumns hold values that PostgreSQL stores out of line, in TOAST. The WAL has no copy of such a value
// if an update leaves it unchanged, so Debezium sends a placeholder. Each expression aggregates the hashes h,
// which are numbered by i.
var largeColumns = []sourceColumn{
	column("big_text", "text NOT NULL", `string_agg(h, '')`, "short"),
	column("big_bytea", "bytea", `decode(string_agg(h, ''), 'hex')`, `\x01`),
	column("big_jsonb", "jsonb", `jsonb_agg(h)`, `{"short": true}`),
	column("big_texts", "text[]", `array_agg(h)`, "{short}"),
	column("big_integers", "integer[]", `array_agg(hashtext(h)) || array_agg(hashtext(h || 1)) || array_agg(hashtext(h || 2)) || array_agg(hashtext(h || 3))`, "{95}"),
	column("big_uuids", "uuid[]", `array_agg(h::uuid)`, "{}"),
	column("big_hstore", "hstore", `hstore(array_agg('k' || i), array_agg(h))`, "short=>1"),
}

// hashesPerLargeValue makes each large value exceed PostgreSQL's threshold of about 2,000 bytes.
const hashesPerLargeValue = 140

var sourceColumns = slices.Concat(smallColumns, largeColumns)

const sourceTypes = `CREATE EXTENSION IF NOT EXISTS citext;
CREATE EXTENSION IF NOT EXISTS hstore;
CREATE EXTENSION IF NOT EXISTS ltree;
CREATE TYPE mood AS ENUM ('sad', 'so, so', 'happy');
CREATE DOMAIN percent AS integer CHECK (VALUE BETWEEN 0 AND 100);
`

func createSourceTable(name string) string {
	lines := []string{"id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY"}
	for _, c := range sourceColumns {
		lines = append(lines, c.name+" "+c.definition)
	}
	return "CREATE TABLE " + name + " (\n    " + strings.Join(lines, ",\n    ") + "\n);\n"
}

func (c sourceColumn) large() bool { return strings.HasPrefix(c.name, "big_") }

// edge returns the SQL for the column's nth edge value. NULL follows the last, and then the values repeat.
func (c sourceColumn) edge(n int) string {
	count := len(c.edges)
	if !strings.Contains(c.definition, "NOT NULL") {
		count++
	}
	if n%count == len(c.edges) {
		return "NULL"
	}
	return "'" + strings.ReplaceAll(c.edges[n%count], "'", "''") + "'"
}

// edgeRows is the number of rows that it takes to hold all edge values.
func edgeRows() (rows int) {
	for _, c := range sourceColumns {
		rows = max(rows, len(c.edges)+1)
	}
	return rows
}

// sourceTable writes to a captured table, and counts its changes.
type sourceTable struct {
	t    *testing.T
	db   *pgx.Conn
	name string
	rand *rand.Rand
	// distinctHashes is the number of different hashes in a large value. With few, the value compresses well.
	distinctHashes int

	ids              []int64 // of the rows that exist
	changes, deletes int     // changes include deletes
}

func (s *sourceTable) exec(sql string) {
	s.t.Helper()
	_, err := s.db.Exec(s.t.Context(), sql)
	if err != nil {
		s.t.Fatalf("%s: %v", sql, err)
	}
}

// countFromSnapshot restarts the counts, because a snapshot has one change for each row and none of the history.
func (s *sourceTable) countFromSnapshot() {
	s.deletes = 0
	err := s.db.QueryRow(s.t.Context(), "SELECT count(*) FROM "+s.name).Scan(&s.changes)
	must(s.t, err)
}

// randomValue returns the SQL for a random value, which is an edge value or NULL one time in three.
func (s *sourceTable) randomValue(c sourceColumn) string {
	switch {
	case c.random == "" || s.rand.IntN(3) == 0:
		return c.edge(s.rand.IntN(1000))
	case c.large():
		return s.largeValue(c)
	}
	dataType, _, _ := strings.Cut(c.definition, " NOT NULL")
	dataType, _, _ = strings.Cut(dataType, " DEFAULT")
	return "(" + c.random + ")::" + dataType
}

func (s *sourceTable) largeValue(c sourceColumn) string {
	return fmt.Sprintf("(SELECT %s FROM generate_series(1, %d) i, md5('%d-' || i %% %d) h)",
		c.random, hashesPerLargeValue, s.rand.Uint32(), s.distinctHashes)
}

// insert adds a row. value returns the SQL for each column.
func (s *sourceTable) insert(value func(sourceColumn) string) (id int64) {
	var values []string
	for _, c := range sourceColumns {
		values = append(values, value(c))
	}
	sql := "INSERT INTO " + s.name + " VALUES (DEFAULT, " + strings.Join(values, ", ") + ") RETURNING id"
	err := s.db.QueryRow(s.t.Context(), sql).Scan(&id)
	must(s.t, err)
	s.ids = append(s.ids, id)
	s.changes++
	return id
}

// insertEdges adds a row that has the nth edge value of each column.
func (s *sourceTable) insertEdges(n int) (id int64) {
	return s.insert(func(c sourceColumn) string { return c.edge(n) })
}

// insertLarge adds a random row in which all large columns are stored out of line.
func (s *sourceTable) insertLarge() (id int64) {
	return s.insert(func(c sourceColumn) string {
		if c.large() {
			return s.largeValue(c)
		}
		return s.randomValue(c)
	})
}

// update sets about a fifth of the given columns of a row to random values.
func (s *sourceTable) update(id int64, among []sourceColumn) {
	var assignments []string
	for _, i := range s.rand.Perm(len(among))[:1+len(among)/5] {
		assignments = append(assignments, among[i].name+" = "+s.randomValue(among[i]))
	}
	s.exec(fmt.Sprintf("UPDATE %s SET %s WHERE id = %d", s.name, strings.Join(assignments, ", "), id))
	s.changes++
}

func (s *sourceTable) delete(id int64) {
	s.exec(fmt.Sprintf("DELETE FROM %s WHERE id = %d", s.name, id))
	s.ids = slices.DeleteFunc(s.ids, func(other int64) bool { return other == id })
	s.changes++
	s.deletes++
}

// insertAllEdges adds rows that hold all edge values. Random writes leave these rows alone, so that each
// value is still there for the comparison.
func (s *sourceTable) insertAllEdges() {
	others := slices.Clone(s.ids)
	for n := range edgeRows() {
		s.insertEdges(n)
	}
	s.ids = others
}

// writeRandomly makes a number of random inserts, updates and deletes.
func (s *sourceTable) writeRandomly(writes int) {
	for range writes {
		switch n := s.rand.IntN(10); {
		case n < 3 || len(s.ids) == 0:
			s.insert(s.randomValue)
		case n < 9:
			s.update(s.ids[s.rand.IntN(len(s.ids))], sourceColumns)
		default:
			s.delete(s.ids[s.rand.IntN(len(s.ids))])
		}
	}
}
