//go:build clients

package clients

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/compat/broker"
	"queenmq/compat/testkit/logs"
	"queenmq/compat/testkit/poll"
	"queenmq/compat/testkit/process"
	"queenmq/compat/testkit/proxy"
	"queenmq/store/storetest"
)

var (
	debeziumSeed   = flag.Uint64("seed", 1, "seed of the random writes that Debezium captures")
	updateTestdata = flag.Bool("update", false, "save a small run of Debezium for the sink's quick tests")
)

// changeFormat is one way to configure Debezium and Connect's converters.
type changeFormat struct {
	name      string            // also the connector's name, its slot and its topic prefix
	config    map[string]string // of the connector
	converter string
	// converterConfig applies to keys and values.
	converterConfig map[string]string
	// recordsPerDelete is 2 if a tombstone follows the delete event.
	recordsPerDelete int
	// lost lists the columns whose values the records do not determine. The connector leaves them out.
	lost []string
}

const jsonConverter = "org.apache.kafka.connect.json.JsonConverter"

// Each column here has values that the records cannot tell from other values. Bit strings of a fixed length
// and points are not among them, even without a schema, because the column's type says how to read them.
var (
	lostInEveryFormat = []string{
		"c_timetz_offset", // 12:30+02 arrives as 10:30:00Z
		"c_varbit_zeros",  // B'0010' and B'010' both arrive as the byte 2, without a length
	}
	lostByDefault = slices.Concat(lostInEveryFormat, []string{
		"c_numeric_zeros", // 1.500 arrives as 15 with a scale of 1
		"c_numeric_nan",   // NaN and the infinities arrive as null
		// MicroDuration is the same for '1 day' and '24:00:00', and counts a month as 30.4375 days. It can also
		// be off by a microsecond: -18:52:47.844252 arrives as -18:52:47.844251.
		"c_interval_days",
	})
	// Connect's Time and Timestamp count milliseconds.
	lostInModeConnect = slices.Concat(lostByDefault, []string{"c_time", "c_timestamp", "c_timestamps"})
	// The time 24:00:00 arrives as 00:00:00Z.
	lostAsStrings = slices.Concat(lostInEveryFormat, []string{"c_time_24"})
	// AvroData writes a column's default in place of NULL, and has no replace.null.with.default.
	lostInAvro = slices.Concat(lostByDefault, []string{"c_default"})
)

var changeFormats = []changeFormat{
	{name: "json", converter: jsonConverter, recordsPerDelete: 2, lost: lostByDefault},
	{name: "flat", converter: jsonConverter, recordsPerDelete: 1, lost: lostByDefault, config: flattened(nil)},
	{name: "rewrite", converter: jsonConverter, recordsPerDelete: 1, lost: lostByDefault, config: flattened(map[string]string{
		"transforms.flatten.delete.tombstone.handling.mode": "rewrite",
		"transforms.flatten.add.fields":                     "op,table",
	})},
	{
		name: "schemaless", converter: jsonConverter, recordsPerDelete: 2, lost: lostAsStrings,
		converterConfig: map[string]string{"schemas.enable": "false"},
		config:          map[string]string{"decimal.handling.mode": "string", "time.precision.mode": "isostring", "interval.handling.mode": "string"},
	},
	{name: "connect", converter: jsonConverter, recordsPerDelete: 2, lost: lostInModeConnect, config: map[string]string{"time.precision.mode": "connect"}},
	{name: "avro", converter: "ConfluentAvroConverter", recordsPerDelete: 2, lost: lostInAvro},
}

// flattened returns the configuration of Debezium's transform that replaces an event with its new row.
func flattened(more map[string]string) map[string]string {
	config := map[string]string{
		"transforms":              "flatten",
		"transforms.flatten.type": "io.debezium.transforms.ExtractNewRecordState",
		"transforms.flatten.replace.null.with.default": "false",
	}
	maps.Copy(config, more)
	return config
}

func (f changeFormat) topic(source *sourceTable) string { return f.name + "." + source.name }

// records is the number of records that the writes to a table must have produced.
func (f changeFormat) records(source *sourceTable) int {
	return source.changes + source.deletes*(f.recordsPerDelete-1)
}

// columns returns the columns that the sink must reproduce, starting with the key.
func (f changeFormat) columns() []string {
	names := []string{"id"}
	for _, c := range sourceColumns {
		if !slices.Contains(f.lost, c.name) {
			names = append(names, c.name)
		}
	}
	return names
}

// After random writes to a table with every common type, the sink's table equals it. QUEEN_BINARY replaces the
// binary that the test would build.
func TestDebeziumFillsATableThroughTheSink(t *testing.T) {
	site := startCaptureSite(t)
	source := site.createSource("public", 3, hashesPerLargeValue)
	source.insertAllEdges()
	source.insertLarge()
	source.writeRandomly(40)
	var sample *sourceTable
	if *updateTestdata {
		sample = site.startSample()
	}

	site.startConnect()
	site.awaitRecords()
	source.insertAllEdges()
	source.update(source.insertLarge(), smallColumns)
	source.writeRandomly(300)
	if *updateTestdata {
		finishSample(sample)
	}
	site.awaitRecords()
	site.worker.Terminate(time.Minute)
	site.wantPlaceholders(source)
	if *updateTestdata {
		site.wantPlaceholders(sample)
		site.saveSample(sample)
	}

	for _, f := range changeFormats {
		t.Run(f.name, func(t *testing.T) { site.wantEqualCopy(t, f, source, "public.copy_"+f.name, "--upsert") })
	}
	t.Run("without-upsert", func(t *testing.T) { site.wantEqualCopy(t, changeFormats[0], source, "public.copy_without_upsert") })
}

// captureSite is a database with captured tables, a broker on that database, and a Connect worker.
type captureSite struct {
	t       *testing.T
	server  *storetest.Server
	db      *pgx.Conn
	binary  string
	broker  *broker.Process
	admin   *kadm.Client
	sources []*sourceTable

	worker    *process.Process
	workerLog logs.Buffer
}

func startCaptureSite(t *testing.T) *captureSite {
	s := &captureSite{t: t, server: storetest.NewServer(t, "wal_level=logical", "timezone=UTC")}
	var err error
	s.db, err = pgx.Connect(t.Context(), s.server.URL)
	must(t, err)
	t.Cleanup(func() { _ = s.db.Close(context.Background()) }) // the server is removed next
	t.Logf("-seed %d", *debeziumSeed)
	_, err = s.db.Exec(t.Context(), fmt.Sprintf("%s CREATE PUBLICATION sources; SELECT setseed(1.0 / (1 + %d))", sourceTypes, *debeziumSeed))
	must(t, err)

	s.binary, err = broker.Build(t.Context(), t.TempDir())
	must(t, err)
	s.broker, err = broker.Start(t.Context(), broker.Config{Binary: s.binary, DataDir: t.TempDir(), DatabaseURL: s.server.URL})
	must(t, err)
	t.Cleanup(func() { must(t, s.broker.Stop(time.Minute)) })
	s.admin, err = kadm.NewOptClient(kgo.SeedBrokers(s.broker.Kafka))
	must(t, err)
	t.Cleanup(s.admin.Close)
	return s
}

// createSource creates a captured table in a schema, and its topic for each format.
func (s *captureSite) createSource(schema string, partitions int32, distinctHashes int) *sourceTable {
	source := &sourceTable{
		t: s.t, db: s.db, name: schema + ".source", distinctHashes: distinctHashes,
		rand: rand.New(rand.NewPCG(*debeziumSeed, 0)),
	}
	source.exec("CREATE SCHEMA IF NOT EXISTS " + schema)
	source.exec(createSourceTable(source.name))
	source.exec("ALTER PUBLICATION sources ADD TABLE " + source.name)
	for _, f := range changeFormats {
		_, err := s.admin.CreateTopic(s.t.Context(), partitions, 1, nil, f.topic(source))
		must(s.t, err)
	}
	s.sources = append(s.sources, source)
	return source
}

// connector returns the configuration of a format's connector. port is PostgreSQL's.
func (s *captureSite) connector(f changeFormat, port string) map[string]string {
	config := map[string]string{
		"name":                        f.name,
		"connector.class":             "io.debezium.connector.postgresql.PostgresConnector",
		"database.hostname":           "127.0.0.1",
		"database.port":               port,
		"database.dbname":             "postgres",
		"database.user":               "postgres",
		"topic.prefix":                f.name,
		"plugin.name":                 "pgoutput",
		"slot.name":                   f.name,
		"publication.name":            "sources",
		"publication.autocreate.mode": "disabled",
		"table.include.list":          `\w+\.source`,
		"column.exclude.list":         `\w+\.source\.(` + strings.Join(f.lost, "|") + `)`,
	}
	maps.Copy(config, f.config)
	for _, converter := range []string{"key.converter", "value.converter"} {
		config[converter] = f.converter
		config[converter+".replace.null.with.default"] = "false"
		config[converter+".schema.registry.url"] = s.registryURL()
		for name, value := range f.converterConfig {
			config[converter+"."+name] = value
		}
	}
	return config
}

func (s *captureSite) registryURL() string { return "http://" + s.broker.HTTP + "/registry" }

const standaloneWorker = `bootstrap.servers=%s
offset.storage.file.filename=%s
key.converter=org.apache.kafka.connect.storage.StringConverter
value.converter=org.apache.kafka.connect.storage.StringConverter
plugin.discovery=service_load
listeners=http://127.0.0.1:0
`

// startConnect runs one worker with a connector for each format.
func (s *captureSite) startConnect() {
	t, dir := s.t, s.t.TempDir()
	for _, source := range s.sources {
		source.countFromSnapshot()
	}
	postgres := proxy.TCP(t, proxy.To("unix", s.server.Dir+"/.s.PGSQL.5432", proxy.Pipe))
	_, port, err := net.SplitHostPort(postgres.Addr().String())
	must(t, err)
	files := []string{filepath.Join(dir, "worker.properties")}
	must(t, os.WriteFile(files[0], fmt.Appendf(nil, standaloneWorker, s.broker.Kafka, filepath.Join(dir, "offsets")), 0o600))
	for _, f := range changeFormats {
		config, err := json.Marshal(s.connector(f, port))
		must(t, err)
		file := filepath.Join(dir, f.name+".json")
		must(t, os.WriteFile(file, config, 0o600))
		files = append(files, file)
	}

	classPath, err := compileJava(t.Context(), kit{source: ".", work: dir}, "connect", "ConfluentAvroConverter",
		"debezium.version=3.7.1.Final", "apicurio.version=2.6.13.Final")
	must(t, err)
	cmd := exec.Command("java", "-XX:TieredStopAtLevel=1", "-Xmx512m", "-Duser.timezone=UTC", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
		"-cp", classPath+":connect", // the directory's META-INF announces the converter
		"org.apache.kafka.connect.cli.ConnectStandalone")
	cmd.Args = append(cmd.Args, files...)
	cmd.Stdout, cmd.Stderr = &s.workerLog, &s.workerLog
	s.worker, err = process.Start(cmd, syscall.SIGKILL)
	must(t, err)
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // it may have exited
		s.worker.Wait()
	})
}

// awaitRecords waits until each topic has a record for each write so far.
func (s *captureSite) awaitRecords() {
	err := poll.Within(2*time.Minute).Retry(s.t.Context(), func() error {
		if !s.worker.Running() || strings.Contains(s.workerLog.String(), "unrecoverable exception") {
			s.t.Fatalf("Connect failed:\n%s", s.workerLog.String())
		}
		ends, err := s.admin.ListEndOffsets(s.t.Context())
		if err != nil {
			return err
		}
		for _, source := range s.sources {
			for _, f := range changeFormats {
				got := 0
				for _, end := range ends[f.topic(source)] {
					got += int(end.Offset)
				}
				if want := f.records(source); got != want {
					return fmt.Errorf("%s has %d records, want %d", f.topic(source), got, want)
				}
			}
		}
		return nil
	})
	if err != nil {
		s.t.Fatalf("%v. Connect's log:\n%s", err, s.workerLog.String())
	}
}

// consume returns all records of a table in a format.
func (s *captureSite) consume(f changeFormat, source *sourceTable) (records []*kgo.Record) {
	ctx, cancel := context.WithTimeout(s.t.Context(), time.Minute)
	defer cancel()
	client, err := kgo.NewClient(kgo.SeedBrokers(s.broker.Kafka), kgo.ConsumeTopics(f.topic(source)))
	must(s.t, err)
	defer client.Close()
	for len(records) < f.records(source) {
		fetches := client.PollFetches(ctx)
		must(s.t, fetches.Err())
		records = append(records, fetches.Records()...)
	}
	return records
}

// wantPlaceholders checks the test itself: each large column must have been sent as Debezium's placeholder.
func (s *captureSite) wantPlaceholders(source *sourceTable) {
	const placeholder = "__debezium_unavailable_value"
	unseen := map[string]any{
		"big_text":     placeholder,
		"big_bytea":    []byte(placeholder),
		"big_jsonb":    placeholder,
		"big_texts":    []string{placeholder},
		"big_integers": []rune(placeholder),
		"big_uuids":    []string{"b68a35a7-17ad-35b3-af2a-ae46edb4545a"},
		"big_hstore":   fmt.Sprintf("{%q:%q}", placeholder, placeholder),
	}
	for _, r := range s.consume(changeFormats[0], source) {
		maps.DeleteFunc(unseen, func(name string, value any) bool {
			encoded, err := json.Marshal(value)
			must(s.t, err)
			return bytes.Contains(r.Value, fmt.Appendf(nil, "%q:%s", name, encoded))
		})
	}
	if len(unseen) > 0 {
		s.t.Errorf("no record of %s has the placeholder in %v", source.name, slices.Sorted(maps.Keys(unseen)))
	}
}

// queen runs a command against the broker, and returns its stdout and stderr.
func (s *captureSite) queen(t *testing.T, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute) // a sink that waits for something never exits
	defer cancel()
	cmd := exec.CommandContext(ctx, s.binary, args...)
	cmd.Env = []string{"QUEEN_URL=http://" + s.broker.HTTP, "QUEEN_BROKERS=" + s.broker.Kafka}
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("queen %s: %w\n%s", strings.Join(args, " "), errors.Join(ctx.Err(), err), out[max(0, len(out)-3000):])
	}
	return string(out), err
}

// wantEqualCopy runs the sink into a new table, which must then equal the source.
func (s *captureSite) wantEqualCopy(t *testing.T, f changeFormat, source *sourceTable, table string, flags ...string) {
	_, err := s.db.Exec(t.Context(), "CREATE TABLE "+table+" (LIKE "+source.name+" INCLUDING ALL)")
	must(t, err)
	args := []string{"sink", f.topic(source), "--table", table, "--group", table, "--database-url", s.server.URL, "--idle-timeout", "1s"}
	_, err = s.queen(t, append(args, flags...)...)
	if err != nil {
		t.Error(err)
	}

	out, err := s.queen(t, "dlq", "list", f.topic(source), "--group", table, "--limit", "5", "--output", "json")
	must(t, err)
	var letters struct {
		Messages []struct{ ErrorMessage string }
	}
	must(t, json.Unmarshal([]byte(out), &letters))
	for _, letter := range letters.Messages {
		t.Errorf("dead letter: %.500s", letter.ErrorMessage)
	}

	columns := f.columns()
	for _, difference := range differences(columns, s.rows(t, table, columns), s.rows(t, source.name, columns)) {
		t.Error(difference)
	}
}

// rows returns a table's rows as text, ordered by their key.
func (s *captureSite) rows(t *testing.T, table string, columns []string) [][]*string {
	rows, err := s.db.Query(t.Context(), "SELECT ARRAY["+strings.Join(columns, "::text, ")+"::text] FROM "+table+" ORDER BY id")
	must(t, err)
	all, err := pgx.CollectRows(rows, pgx.RowTo[[]*string])
	must(t, err)
	return all
}

// differences names the missing and the extra rows, and the first difference in each column.
func differences(columns []string, got, want [][]*string) (found []string) {
	unmatched := map[string][]*string{}
	for _, row := range got {
		unmatched[*row[0]] = row
	}
	var missing []string
	reported := map[string]bool{}
	for _, wanted := range want {
		id := *wanted[0]
		row, exists := unmatched[id]
		if !exists {
			missing = append(missing, id)
			continue
		}
		delete(unmatched, id)
		for i, name := range columns {
			if g, w := quoted(row[i]), quoted(wanted[i]); g != w && !reported[name] {
				reported[name] = true
				found = append(found, fmt.Sprintf("%s of row %s is %.200s, want %.200s", name, id, g, w))
			}
		}
	}
	if len(missing) > 0 {
		found = append(found, fmt.Sprintf("%d of %d rows are missing: %v", len(missing), len(want), missing))
	}
	if len(unmatched) > 0 {
		found = append(found, fmt.Sprintf("the source does not have the rows %v", slices.Sorted(maps.Keys(unmatched))))
	}
	return found
}

func quoted(value *string) string {
	if value == nil {
		return "NULL"
	}
	return strconv.Quote(*value)
}
