//go:build release

package main

import (
	"strings"
	"testing"
)

// TestCommandLineAgainstABroker runs a session of client commands against queen serve.
func TestCommandLineAgainstABroker(t *testing.T) {
	t.Parallel()
	b := serve(t, openTempDir(t))
	url := "http://" + readyPattern.FindStringSubmatch(b.ready)[2]
	f := func(wantCode int, want, stdin string, args ...string) string {
		t.Helper()
		code, out, log := runQueenWithStdin(stdin, append(args, "--url", url)...)
		if code != wantCode || !strings.Contains(out+log, want) {
			t.Fatalf("queen %q: code %d, stdout %s, stderr %s; want code %d and %q", args, code, out, log, wantCode, want)
		}
		return out
	}
	f(0, `"status":"queued"`, "", "push", "orders", `{"n": 1.00}`, "--id", "a")
	f(0, `"status":"duplicate"`, "", "push", "orders", `{"n": 1.00}`, "--id", "a")
	f(0, "queued  p          1", "{\"a\":1}\n\"x\"\n", "push", "orders", "-p", "p", "-o", "table", "--key", "k", "-H", "h=v=w")
	f(1, "not JSON", "", "push", "orders", "hello")
	f(0, "queued", "", "push", "comma", `{"a":1,"b":2}`)
	f(0, `"data":{"a":1,"b":2}`, "", "pop", "comma", "--auto-ack")
	f(2, "argument 3 is not UTF-8", "", "push", "raw", "\xff\x1b", "--bytes")
	f(0, "queued", "\xff\x1b", "push", "raw", "--bytes")
	f(1, "--bytes", "a\xff", "push", "raw", "--text")
	f(1, "NUL byte", "a\x00\n\x00", "push", "raw", "--text")
	f(0, "base64:/xs=", "", "pop", "raw", "--auto-ack", "-o", "table")
	f(1, "too large", "", "push", "orders", `"`+strings.Repeat("x", 1<<20)+`"`)
	f(3, "nothing to pop", "", "pop", "absent")

	// ack reads the output of pop.
	f(0, `"name":"orders"`, "", "queue", "get", "orders", "-o", "json")
	got := f(0, `"data":{"n": 1.00}`, "", "pop", "orders", "-g", "g", "-n", "10", "-p", "Default")
	f(0, `"status":"processing"`, "", "queue", "browse", "orders", "-g", "g", "-s", "processing")
	f(0, `"success":true`, got, "ack")
	f(1, "had no effect", got, "ack")
	f(1, "queen pop -o json", "nonsense", "ack")
	f(2, "add --lease", "", "ack", "1", "a")
	f(3, "nothing to acknowledge", "\n", "ack")

	dead := f(0, `"data":{"a":1}`, "", "pop", "orders", "-g", "g", "-p", "p")
	f(0, `"success":true`, dead, "ack", "--status", "dlq", "--reason", "poison \x1b")
	f(0, `poison \x1b`, "", "dlq", "list", "orders", "-g", "g", "-o", "table")
	f(0, `"total":0`, "", "dlq", "list", "orders", "-g", "other")
	f(0, `"matched":1`, "", "dlq", "purge", "orders", "--error", "poison", "--dry-run")
	f(0, `"deleted":0`, "", "dlq", "purge", "orders", "--error", "other", "--yes")
	f(3, "1 of the 1 IDs match no dead letter", "", "dlq", "replay", "orders", "999999")
	f(0, "1 replayed", "", "dlq", "replay", "orders", "-o", "table")
	f(0, `"deleted":0`, "", "dlq", "purge", "orders", "--yes")
	f(2, "--yes", "", "dlq", "purge", "orders")

	f(0, `"retryLimit":5,"retryDelay":1000,"retryBackoff":2`, "", "queue", "create", "jobs", "--preset", "jobs", "retryLimit=5")
	f(1, "queen queue convert NAME --preset jobs", "", "queue", "create", "jobs", "--preset", "jobs")
	f(0, `"retryLimit":5`, "", "queue", "create", "jobs", "--preset", "jobs", "--if-not-exists")
	f(0, `"retryLimit":24`, "", "queue", "set", "jobs", "--preset", "jobs")
	f(2, "are for a topic", "", "queue", "create", "other", "--preset", "jobs", "-p", "3")
	f(0, `"retentionMs":-1,`, "", "queue", "create", "other", "retryLimit=5")
	f(0, `"success":true`, "", "queue", "delete", "other", "--yes")
	f(0, `"queued"`, "", "push", "jobs", "1")
	f(0, `"deadLettered":true`, f(0, `"unordered":true`, "", "pop", "jobs"), "ack", "--status", "dlq")
	f(0, `"offset":0`, "", "dlq", "replay", "jobs", "--to-group")
	f(0, `"success":true`, f(0, `"offset":0`, "", "pop", "jobs"), "ack", "--status", "retry", "--delay", "1d")
	f(3, "", "", "pop", "jobs")
	f(0, `"hold"`, "", "queue", "set", "jobs", "onLastFailure=hold", "retryLimit=0")
	f(0, `"queued"`, "", append([]string{"push", "jobs", "--key", "k"}, strings.Fields(strings.Repeat("1 ", 101))...)...)
	f(0, `"held":true`, f(0, `"offset":101`, "", "pop", "jobs", "-n", "200"), "ack", "--status", "failed")
	f(0, `"key":"k"`, "", "job", "list", "jobs", "--state", "held")
	f(0, `{"changed":101}`, "", "job", "retry", "jobs", "--all-held")
	f(0, "failed, and held", f(0, `"deliveryCount":2`, "", "pop", "jobs", "-n", "3"), "ack", "--status", "failed", "-o", "table")
	f(2, "or use --all", "", "job", "cancel", "jobs")
	f(2, "remove the ID", "", "job", "cancel", "jobs", "a", "--all-held", "--yes")
	f(2, "--yes", "", "job", "cancel", "jobs", "--all-held")
	f(2, "need --all", "", "job", "cancel", "jobs", "a", "--dry-run")
	f(2, "--error is empty", "", "job", "cancel", "jobs", "--all", "--yes", "--error", "")
	f(2, "--group is empty", "", "dlq", "purge", "jobs", "--yes", "--group", "")
	f(2, "--partition is empty", "", "dlq", "replay", "jobs", "--all", "--partition", "")
	f(2, "--error is given twice", "", "dlq", "purge", "jobs", "--yes", "--error", "a", "--error", "b")
	f(2, "YYYY-MM-DD", "", "dlq", "purge", "jobs", "--yes", "--to", "01/02/2026")
	f(2, "swap the two times", "", "job", "retry", "jobs", "--all", "--from", "-1h", "--to", "-2h")
	f(1, "must be waiting, running, retrying or held", "", "job", "cancel", "jobs", "--all", "--yes", "--state", "hold")
	f(0, `{"dryRun":true,"matched":3,"states":{"held":3}}`, "", "job", "cancel", "jobs", "--all", "--state", "held", "--from", "-1h", "--dry-run")
	f(0, `{"changed":0}`, "", "job", "cancel", "jobs", "--all", "--state", "held", "--error", "another", "--yes")
	f(0, `{"changed":3}`, "", "job", "cancel", "jobs", "--all-held", "--yes")
	f(0, `"success":true`, "", "queue", "delete", "jobs", "--yes")

	f(0, "2 in all", "", "queue", "depth", "orders", "-g", "g", "-o", "table")
	f(0, "dedupWindowSeconds", "", "queue", "set", "orders", "dedupWindowSeconds=60", "-o", "table")
	f(0, `"dedupWindowSeconds":60`, "", "queue", "set", "orders", "retentionSeconds=3600")
	f(0, "reset to default: dedupWindowSeconds, retentionSeconds", "", "queue", "set", "orders", "--replace", "-o", "table")
	f(1, "dedupWindow: is not an option", "", "queue", "set", "orders", "dedupWindow=60")
	f(0, "orders", "", "queue", "list", "--search", "ord", "-o", "table")
	f(0, "Default", "", "queue", "partitions", "orders", "-o", "table")

	f(0, `"name":"g"`, "", "group", "list")
	f(0, "0       p", "", "group", "seek", "g", "orders", "--to-start", "-o", "table")
	f(0, "orders", "", "group", "get", "g", "-o", "table")
	f(0, `"deleted":true`, "", "group", "delete", "g", "--yes")
	f(3, "queen group list", "", "group", "delete", "g", "--yes")

	f(0, `"offset":0`, "", "pop", "orders", "-g", "u", "-p", "p", "--unordered")
	f(0, `"success":true`, f(0, `"offset":1`, "", "pop", "orders", "-g", "u", "-p", "p"), "ack")
	f(0, `"offset":1`, "", "queue", "browse", "orders", "-g", "u", "-s", "completed")
	f(0, "unordered", "", "group", "list", "-o", "table")
	f(0, "unordered", "", "group", "get", "u", "-o", "table")
	f(1, "holds a lease", "", "group", "delete", "u", "--yes")
	f(0, `"success":true`, "", "group", "seek", "u", "orders", "--to-end")
	f(0, `"deleted":true`, "", "group", "delete", "u", "--yes")

	f(0, `"version":`, "", "kv", "put", "n", "k", `{"a": 1}`, "--forever")
	f(0, `"value":{"a": 1}`, "", "kv", "get", "n", "k")
	f(3, "no such key", "", "kv", "get", "n", "none")
	f(0, `"won":true`, "", "kv", "once", "n", "o", "--ttl", "1h")
	f(1, "the key already exists", "", "kv", "once", "n", "o", "--ttl", "1h")
	f(0, `"value":5`, "", "kv", "incr", "n", "c", "--by", "5", "--ttl", "1h")
	f(0, "k    ", "", "kv", "list", "n", "k", "-o", "table")
	f(1, "the key has version ", "", "kv", "delete", "n", "k", "--expect", "999999")
	f(3, "no such key", "", "kv", "delete", "n", "none")
	f(1, "expect", "", "kv", "delete", "n", "k", "--expect=-1")
	f(0, `"value":""`, "", "kv", "put", "n", "empty", "", "--text", "--forever")
	f(0, `"applied":true`, "", "kv", "delete", "n", "k")

	f(0, `"deleted":true`, "", "queue", "delete", "orders", "--yes")
	f(3, "queen queue list", "", "queue", "get", "orders")
}
