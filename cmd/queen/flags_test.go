//go:build long

package main

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"queenmq/cmd/queen/internal/command"
	"queenmq/queen/broker"
)

// parseLine parses a command line without running it.
func parseLine(line string) (*commandLine, error) {
	var c commandLine
	parser, err := command.NewParser(&c, &command.Env{Stdout: io.Discard, Stderr: io.Discard}, func(int) {})
	if err == nil {
		_, err = parser.Parse(strings.Fields(line))
	}
	return &c, err
}

func mustParse(t *testing.T, line string) *commandLine {
	t.Helper()
	c, err := parseLine(line)
	if err != nil {
		t.Fatalf("queen %s: %v", line, err)
	}
	return c
}

func wantParseError(t *testing.T, line, want string) {
	t.Helper()
	if _, err := parseLine(line); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("queen %s: got %v, want an error with %q", line, err, want)
	}
}

func TestFlagsUseTheSharedParsers(t *testing.T) {
	t.Setenv("QUEEN_LOG_LEVEL", "WARN")
	t.Setenv("QUEEN_KAFKA_AUTO_CREATE", "Off")
	c := mustParse(t, "serve --offsets-retention 30d --dedup-cache-mb 2GiB --read-cache-mb 0x10 --peer-addr PLAINTEXT://h:1 --debug-addr http://localhost:2/")
	s := c.Serve
	bench := mustParse(t, "bench kafka --sizes 1KiB,1kB --vs kafka://a:1,b:2").Bench.Kafka
	pop := mustParse(t, "pop q --lease 1H --url h:3 -oJSON").Pop
	got := []any{
		c.LogLevel, s.KafkaAutoCreate, s.OffsetsRetention, s.DedupCacheMB, s.ReadCacheMB, s.PeerAddr, s.DebugAddr,
		bench.Sizes[0], bench.Sizes[1], bench.Vs[0], *pop.Lease, pop.URL, pop.Output,
	}
	want := []any{"warn", false, 720 * time.Hour, 2048, 16, "h:1", "localhost:2", 1024, 1000, "a:1", time.Hour, "http://h:3", "json"}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	wantParseError(t, "serve --offsets-retention 7", "has no unit")
	wantParseError(t, "serve --dedup-cache-mb 1G", "1GB or 1GiB")
	wantParseError(t, "serve --debug-addr https://localhost:1", "scheme must be http")
	wantParseError(t, "pop q --group --auto-ack", "--group") // a flag is not a value
}

func TestFlagDefaultsAreThoseOfPackageBroker(t *testing.T) {
	t.Parallel()
	if got, want := *mustParse(t, "serve").Serve.config().Settings, *broker.DefaultSettings(); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestEmptyAddressVariableIsNotTheDefault(t *testing.T) {
	t.Setenv("QUEEN_KAFKA_ADDR", "")
	t.Setenv("QUEEN_HTTP_ADDR", "")
	code, _, log := runQueen("serve", "--data-dir", t.TempDir())
	if code != command.ExitFailed || strings.Count(log, "has no address") != 2 {
		t.Errorf("code %d, stderr %q; want both addresses refused", code, log)
	}
}

func TestConfigFile(t *testing.T) {
	t.Setenv("QUEEN_BROKER_ID", "2")
	t.Setenv("QUEEN_CONFIG", writeTemp(t, "\ufeff# A comment.\r\nbroker-id: 1\r\nlog-level: debug\r\nQUEEN_DATA_DIR: 007\r\n"+
		"offsets_retention: 1d\r\ndedup-cache: no\r\nhttp-allowed-hosts: [a, b]\r\nurl: h:1\r\npartitions: 9\r\n"))
	c := mustParse(t, "serve --log-level=error")
	s, create := c.Serve, mustParse(t, "topic create t").Topic.Create
	got := []any{c.LogLevel, s.BrokerID, string(s.DataDir), s.OffsetsRetention, s.DedupCache, len(s.HTTPAllowedHosts), create.URL, create.Partitions == nil}
	if want := []any{"error", int32(2), "007", 24 * time.Hour, false, 2, "http://h:1", true}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	mustParse(t, "serve --config "+writeTemp(t, "---\n# Nothing is set.\n"))
	wantParseError(t, "serve --config /no/such", "/no/such: no such file")
	for content, want := range map[string]string{
		"\ndata-dri: x":            `line 2: unknown setting "data-dri"`,
		"data-dir: @x":             "quote values",
		"yes: true":                "unknown setting",
		"data-dir:":                "line 1: data-dir is empty",
		"data-dir: a\ndata_dir: b": "line 2: data-dir is already set on line 1",
		"data-dir: [a, b]":         "not a list",
		"data-dir=a":               "name: value",
		"serve:\n  data-dir: a":    "no sections",
		"\ndatabase-wait: 5":       "line 2: must be a duration",
		"log-format: xml":          "line 1: must be text or json",
	} {
		wantParseError(t, "serve --config "+writeTemp(t, content), want)
	}
	t.Setenv("QUEEN_CONFIG", "")
	wantParseError(t, "serve", "is empty")
}

func TestOnlyClientsReadTheDefaultConfigFile(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "queen")
	t.Setenv("XDG_CONFIG_HOME", filepath.Dir(dir))
	save := func(content string) {
		_ = os.Mkdir(dir, 0o700)
		if err := os.WriteFile(filepath.Join(dir, "client.yaml"), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	save("url: h:1")
	if got := mustParse(t, "pop q").Pop.URL; got != "http://h:1" {
		t.Errorf("url is %s, want the file's", got)
	}
	save("shutdown-timeout: 1s")
	if got := mustParse(t, "serve").Serve.ShutdownTimeout; got == time.Second {
		t.Error("serve read the clients' file")
	}
	wantParseError(t, "pop q", "shutdown-timeout has no effect")
}

func TestHelpCommand(t *testing.T) {
	t.Parallel()
	for _, name := range [][]string{nil, {"topic"}, {"topic", "create"}} {
		_, want, _ := runQueen(append(name, "--help")...)
		if code, got, log := runQueen(append([]string{"help"}, name...)...); code != 0 || got != want {
			t.Errorf("help %v: code %d, stdout %q, stderr %q; want %q", name, code, got, log, want)
		}
	}
	if code, _, log := runQueen("help", "topik"); code != command.ExitUsage || !strings.Contains(log, `"topic"`) {
		t.Errorf("help topik: code %d, stderr %q; want a suggestion", code, log)
	}
	if code, out, log := runQueen(); code != command.ExitUsage || out != "" || !strings.Contains(log, "Commands:") {
		t.Errorf("no arguments: code %d, stdout %q, stderr %q; want the help on stderr", code, out, log)
	}
}

func TestCompletion(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"top": "topic", "help topic a": "alter-config add-partitions", "consume t --fol": "--follow", "pop q -o ": "auto table json",
		"pop q --output=j": "--output=json", "pop q --output = t": "table", "--log-level warn que": "queue", "completion ": "bash zsh fish",
		"serve --no-ded": "--no-dedup-cache", "push q --file ": "", "_": "",
	} {
		_, out, log := runQueen(append([]string{"__complete", "--"}, strings.Split(line, " ")...)...)
		if got := strings.Join(strings.Fields(out), " "); got != want || log != "" {
			t.Errorf("%q: got %q and stderr %q, want %q", line, got, log, want)
		}
	}
	_, script, _ := runQueen("completion", "BASH")
	bash := exec.CommandContext(t.Context(), "bash", "-c", script+`COMP_WORDS=("$0" topic cr later); COMP_CWORD=2; _queen; echo "${COMPREPLY[@]}"`, os.Args[0])
	bash.Env = append(os.Environ(), mainVar+"=1")
	if out, err := bash.CombinedOutput(); err != nil || string(out) != "create\n" {
		t.Errorf("bash: got %q, %v; want create", out, err)
	}
}
