//go:build long

package cli

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"queenmq/cmd/queen/internal/command"
	"queenmq/cmd/queen/internal/msgfile"
)

// stubServer starts an HTTP server with a fixed response and returns its URL.
func stubServer(t *testing.T, status int, body string) string {
	t.Helper()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		_, _ = w.Write([]byte(body))
	}))
	t.Cleanup(s.Close)
	return s.URL
}

func TestClientErrorsHaveAFixAndAnExitCode(t *testing.T) {
	t.Parallel()
	f := func(url string, wantCode int, want ...string) {
		t.Helper()
		code, out, log := runQueen("queue", "get", "q", "--url", url)
		for _, w := range want {
			if !strings.Contains(log, w) {
				t.Errorf("stderr %q lacks %q", log, w)
			}
		}
		if code != wantCode || (out != "") != (wantCode == 0) {
			t.Errorf("code %d, stdout %q, stderr %q; want code %d", code, out, log, wantCode)
		}
	}
	f(stubServer(t, 404, `{"error":"unknown queue: \"q\"","code":"unknown_queue","requestId":"r"}`), command.ExitNotFound, `unknown queue: "q"`, "queen queue list")
	f(stubServer(t, 503, `{"error":"database unavailable: x","code":"unavailable","requestId":"r"}`), command.ExitRetry, "database unavailable", "retry the command")
	f(stubServer(t, 503, `{"error":"outcome unknown","code":"outcome_unknown","requestId":"r"}`), command.ExitRetry, "may have taken effect", "--id")
	f(stubServer(t, 404, `<html>`), command.ExitFailed, "404", "--url")
	f(stubServer(t, 502, `<html>`), command.ExitRetry, "502", "proxy", "retry")
	f(stubServer(t, 200, `<html>`), command.ExitFailed, "not JSON", "--url")
	f(stubServer(t, 200, `[]`), 0)
	f("http://127.0.0.1:1", command.ExitRetry, "no response from http://127.0.0.1:1", "queen serve", "QUEEN_URL")
	f("127.0.0.1:1", command.ExitRetry, "no response from http://127.0.0.1:1")
	f("127.0.0.1", command.ExitUsage, "--url", "http://127.0.0.1:6632")
	f("ftp://x", command.ExitUsage, "--url")
	// Control characters in a response are escaped.
	f(stubServer(t, 400, `{"error":"bad \u001b[2J\u009b name","code":"invalid_name","requestId":"r"}`), command.ExitFailed, `bad \x1b[2J\u009b name`)
}

func TestClientUsageErrorsNameTheCause(t *testing.T) {
	t.Parallel()
	f := func(want string, args ...string) {
		t.Helper()
		code, out, log := runQueen(append(args, "--url", "http://127.0.0.1:1")...)
		if code != command.ExitUsage || out != "" || !strings.Contains(log, want) {
			t.Errorf("queen %v: code %d, stdout %q, stderr %q; want code %d and %q", args, code, out, log, command.ExitUsage, want)
		}
	}
	f("--id requires exactly one message", "push", "q", "1", "2", "--id", "a")
	f("--text and --bytes", "push", "q", "1", "--text", "--bytes")
	f("--header", "push", "q", "1", "-H", "nothing")
	f("--batch", "pop", "q", "--batch", "0")
	f("--lease", "pop", "q", "--lease", "10ms")
	f("whole seconds", "pop", "q", "--lease", "1500ms")
	f("at least 1s", "pop", "q", "--lease", "0s")
	f("at least 1s", "kv", "put", "n", "k", "1", "--ttl", "1ms")
	f("whole seconds", "kv", "incr", "n", "k", "--ttl", "1500ms")
	f("--replace", "queue", "set", "q", "leaseTime=null")
	f("--from-partition", "queue", "browse", "q", "--offset", "3")
	f("--id is empty", "push", "q", "1", "--id", "")
	f("add --lease with the lease ID", "ack", "7", "a", "--lease=")
	f("--group is empty", "pop", "q", "-g", "")
	f("<queue> is empty", "queue", "get", "")
	f("which messages", "ack", "7")
	f("status", "ack", "7", "a", "--status", "done")
	f("OPTION=VALUE", "queue", "set", "q", "dedupWindowSeconds")
	f("--yes", "queue", "delete", "q")
	f("--yes", "group", "delete", "g")
	f("exactly one of --to-end", "group", "seek", "g", "q")
	f("exactly one of --to-end", "group", "seek", "g", "q", "--to-end", "--to-start")
	f("--partition", "group", "seek", "g", "q", "--to-offset", "1")
	f("--ttl", "kv", "put", "n", "k", "1")
	f("--ttl", "kv", "put", "n", "k", "1", "--ttl", "1h", "--forever")
	f("not JSON", "kv", "put", "n", "k", "x", "--forever")
	f("output", "queue", "list", "-o", "yaml")
}

// Both an oversized line and an interrupt must report which lines were not pushed.
func TestPushFromStdinReportsUnsentLines(t *testing.T) {
	t.Parallel()
	url := stubServer(t, 201, `[{"index":0,"status":"queued","offset":0}]`)
	code, out, log := runQueenWithStdin("1\n"+strings.Repeat("2", msgfile.MessageBytesMax+1)+"\n3\n", "push", "q", "--url", url)
	if code != command.ExitFailed || !strings.Contains(out, "queued") || !strings.Contains(log, "line 2 of stdin") {
		t.Errorf("a line that is too long: code %d, stdout %q, stderr %q; want the one before it pushed, and a failure", code, out, log)
	}
	code, _, log = runQueenWithStdin("a\n"+strings.Repeat("\x01", 11<<20)+"\n", "push", "q", "--text", "--url", url)
	if code != command.ExitFailed || !strings.Contains(log, "line 2 of stdin: the message exceeds 67108864 bytes as JSON") {
		t.Errorf("a line that is too long as JSON: code %d, stderr %q", code, log)
	}
	stopped, stop := context.WithCancel(t.Context())
	stop()
	var stdout, stderr bytes.Buffer
	code = run(stopped, []string{"push", "q", "--url", url}, strings.NewReader("1\n"), &stdout, &stderr)
	if code != command.ExitFailed || stdout.Len() > 0 || !strings.Contains(stderr.String(), "interrupted") {
		t.Errorf("interrupted: code %d, stdout %q, stderr %q; want a failure, and nothing pushed", code, &stdout, &stderr)
	}
}

// The line number counts across batches.
func TestPushFromStdinReportsTheInvalidLine(t *testing.T) {
	t.Parallel()
	url := stubServer(t, 201, `[]`)
	lines := strings.Repeat("1\n", batchMessagesMax+7)
	code, _, log := runQueenWithStdin(lines+"nonsense\n3\n", "push", "q", "--url", url)
	want := fmt.Sprintf("line %d of stdin", batchMessagesMax+8)
	if code != command.ExitFailed || !strings.Contains(log, want) || !strings.Contains(log, fmt.Sprintf("the first %d messages were pushed", batchMessagesMax)) {
		t.Errorf("code %d, stderr %q; want %q and what was pushed", code, log, want)
	}
}

// A truncated list ends with the flags that fetch the next page.
func TestListsPointToTheNextPage(t *testing.T) {
	t.Parallel()
	f := func(want, body string, args ...string) {
		t.Helper()
		code, out, log := runQueen(append(args, "-o", "table", "--url", stubServer(t, 200, body))...)
		if code != 0 || !strings.HasSuffix(out, "\n"+want+"\n") {
			t.Errorf("queen %v: code %d, stdout %q, stderr %q; want %q at its end", args, code, out, log, want)
		}
	}
	f("more: --from-partition 7", `{"partitions":[{"id":"1","number":6,"name":"p"}],"next":7}`, "queue", "partitions", "q")
	f("3 on this page, 8 in all; more: --from-partition 7", `{"pending":3,"totalPending":8,"partitions":[{"partition":"p","pending":3}],"next":7}`, "queue", "depth", "q")
	f("3 on this page, 8 in all", `{"pending":3,"totalPending":8,"partitions":[{"partition":"p","pending":3}],"next":null}`, "queue", "depth", "q", "--from-partition", "6")
	f("9 in all; more: --skip 5", `{"queues":[{"name":"q"}],"total":9}`, "queue", "list", "--skip", "4")
	f("possibly more: --skip 5", `[{"name":"g"}]`, "group", "list", "--skip", "4", "-n", "1")
}
