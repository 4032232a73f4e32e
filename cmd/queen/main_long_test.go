//go:build long

package main

import (
	"os"
	"strings"
	"testing"

	"queenmq/cmd/queen/internal/command"
)

func TestHelpIsGolden(t *testing.T) {
	t.Parallel()
	var got strings.Builder
	for _, name := range append([]string{""}, commandNames(t)...) {
		args := append(strings.Fields(name), "--help")
		code, out, _ := runQueen(args...)
		if code != 0 {
			t.Errorf("queen %s: exit code %d, want 0", strings.Join(args, " "), code)
		}
		got.WriteString("$ queen " + strings.Join(args, " ") + "\n" + out + "\n")
	}
	const golden = "testdata/help.golden"
	if *update {
		if err := os.WriteFile(golden, []byte(got.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(golden)
	if err != nil {
		t.Fatal(err)
	}
	if got.String() != string(want) {
		t.Errorf("help has changed; look at it and run make golden:\n%s", got.String())
	}
}

func TestUsageErrorsNameTheCause(t *testing.T) {
	t.Parallel()
	f := func(want string, args ...string) {
		t.Helper()
		code, out, log := runQueen(args...)
		if code != command.ExitUsage || out != "" || !strings.Contains(log, want) {
			t.Errorf("queen %v: code %d, stdout %q, stderr %q; want code %d and %q", args, code, out, log, command.ExitUsage, want)
		}
	}
	f("nosuch", "nosuch")
	f("use --group VALUE, or -g VALUE", "pop", "q", "--url=127.0.0.1:1", "-g=billing")
	f("use --group VALUE, or -g VALUE", "pop", "q", "--url=127.0.0.1:1", "-group")
	f("use --partition VALUE, or -p VALUE", "push", "q", "1", "--url=127.0.0.1:1", "-partition=a")
	f("see queen --help", "stream", "list")
	f("see queen queue --help", "queue")
	f("see queen push --help", "push")
	f("either a table or a function", "sink", "t", "--database-url=host=/nonexistent")
	f("either a table or a function", "sink", "t", "--table=t", "--function=f", "--database-url=host=/nonexistent")
	f("only to --table", "sink", "t", "--function=f", "--upsert", "--database-url=host=/nonexistent")
	f("needs --upsert", "sink", "t", "--table=t", "--replace-rows", "--database-url=host=/nonexistent")
	f("give the unit as s, ms", "sink", "t", "--table=t", "--epoch=at=weeks", "--database-url=host=/nonexistent")
	f("contradicts", "sink", "t", "--table=t", "--epoch=s", "--epoch=ms", "--database-url=host=/nonexistent")
	f("--database-url is missing or empty", "sink", "t", "--table=t", "--database-url=")
	f("malformed connection string", "sink", "t", "--table=t", "--database-url=postgres://a:b@c@/d%")
	f(`no\x1bsuch`, "no\x1bsuch")
	f("without scheme", "serve", "--http-allowed-hosts=https://queen.example")
	f(`"*.example"`, "serve", "--http-allowed-hosts=a.example,*.example")
	f("--broker-id", "serve", "--broker-id=-1")
	f("--kafka-default-partitions", "serve", "--kafka-default-partitions=0")
	f("--kafka-default-partitions", "serve", "--kafka-default-partitions=11", "--kafka-max-partitions=10")
	f("--kafka-group-heartbeat", "serve", "--kafka-group-heartbeat=0s")
	f("--kafka-transaction-max-timeout", "serve", "--kafka-transaction-max-timeout=0s")
	f("--kafka-group-initial-delay", "serve", "--kafka-group-initial-delay=2m")
	f("--kafka-group-session", "serve", "--kafka-group-session=5s")
	f("--shutdown-timeout", "serve", "--shutdown-timeout=0s")
	f("--offsets-retention", "serve", "--offsets-retention=2000000h")
	f("must be 10s", "serve", "--object-delete-delay=1s")
	f("or 1s", "serve", "--merge-after=1ms")
	f("must be 1s", "serve", "--local-retention=0")
	f("1MiB", "serve", "--direct-min-bytes=1GB")
	f("must be 1s", "serve", "--object-erase-after=0")
	f("log-level", "--log-level=loud", "version")
	f("queen COMMAND --FLAG", "--url=http://127.0.0.1:1", "queue", "list")
	f("--data-dir", "serve", "--data-dir=")
	f("--data-dir", "migrate", "--data-dir", "")
}
