//go:build long

package main

import (
	"strings"
	"testing"

	"queenmq/cmd/queen/internal/command"
)

func TestFlagsWithoutEffectAreRejected(t *testing.T) {
	const external = "--database-url=postgres://127.0.0.1:1/x"
	rejected := func(flag, fix, line string) {
		t.Helper()
		code, out, log := runQueen(strings.Fields(line)...)
		if code != command.ExitUsage || out != "" || !strings.Contains(log, flag+" has no effect ") || !strings.Contains(log, fix) {
			t.Errorf("queen %s: code %d, stdout %q, stderr %q; want code %d, %q and %q", line, code, out, log, command.ExitUsage, flag, fix)
		}
	}
	serve := "serve --database-wait=0s --kafka-addr=127.0.0.1:0 --http-addr=127.0.0.1:0 " + external
	rejected("--postgres-bin", "remove one", serve+" --postgres-bin=/x")
	rejected("--postgres-addr", "remove one", serve+" --postgres-addr=127.0.0.1:0")
	rejected("--postgres-bin", "remove one", "migrate --postgres-bin=/x "+external)
	rejected("--dedup-cache-mb", "remove one", serve+" --no-dedup-cache --dedup-cache-mb=512")
	rejected("--schema-registry", "remove one", serve+" --no-console --schema-registry=127.0.0.1:1")
	rejected("--schema-registry-user", "without --schema-registry", serve+" --schema-registry-user=ann")
	rejected("--read-cache-mb", "--data-dir", serve+" --read-cache-mb=1024")
	rejected("--http", "--serve", "bench push --serve --http=127.0.0.1:1")
	rejected("--http", "--engine", "bench push --engine --http=127.0.0.1:1")
	rejected("--http", "--serve", "bench dedup --serve --http=127.0.0.1:1")
	rejected("--http", "--serve", "bench pop --serve --http=127.0.0.1:1")
	rejected("--brokers", "--serve", "bench produce --serve --brokers=127.0.0.1:1")
	rejected("--brokers", "--serve", "bench e2e --serve --brokers=127.0.0.1:1")
	rejected("--brokers", "--serve", "bench consume --serve --brokers=127.0.0.1:1")
	rejected("--brokers", "--serve", "bench kafka --serve --vs=127.0.0.1:1 --brokers=127.0.0.1:1")
	rejected("--data-dir", "remove one", "bench baseline --data-dir=/x "+external)
	rejected("--row", "--vs baseline", "bench push --row=4096")
	rejected("--connections", "--vs baseline", "bench produce --vs=127.0.0.1:1 --connections=8")
	rejected("--vs-topic-config", "--vs", "bench produce --vs-topic-config=flush.messages=1")

	t.Run("flags set through the environment", func(t *testing.T) {
		t.Setenv("QUEEN_POSTGRES_BIN", "/x")
		rejected("--postgres-bin (QUEEN_POSTGRES_BIN)", "remove one", serve)
		t.Setenv("QUEEN_DEDUP_CACHE", "0")
		t.Setenv("QUEEN_DEDUP_CACHE_MB", "7")
		rejected("--dedup-cache-mb (QUEEN_DEDUP_CACHE_MB)", "QUEEN_DEDUP_CACHE=0", serve)
	})
	t.Run("defaults and compatible flags are accepted", func(t *testing.T) {
		for _, more := range []string{"", " --no-dedup-cache", " --read-cache-mb=0", " --insecure --unsafe-database", " --broker-id=7"} {
			if code, _, log := runQueen(strings.Fields(serve + more)...); code != command.ExitFailed || !strings.Contains(log, "connection refused") {
				t.Errorf("queen %s: code %d, stderr %q; want it to look for the database", serve+more, code, log)
			}
		}
	})
}

// The invalid value may come from a variable that was set for another command.
func TestUsageErrorsNameTheVariable(t *testing.T) {
	t.Setenv("QUEEN_OUTPUT", "yaml")
	code, _, log := runQueen("bench", "produce")
	if code != command.ExitUsage || !strings.Contains(log, `QUEEN_OUTPUT is set to "yaml"`) {
		t.Errorf("code %d, stderr %q; want the variable named", code, log)
	}
}
