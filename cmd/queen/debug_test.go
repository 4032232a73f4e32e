//go:build release

package main

import (
	"io"
	"net/http"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"queenmq/cmd/queen/internal/command"
	"queenmq/compat/testkit/poll"
)

func TestDebugAddressMustBeLoopback(t *testing.T) {
	t.Parallel()
	for _, addr := range []string{"0.0.0.0:0", "192.0.2.1:0", ":0"} {
		code, _, log := runQueen("serve", "--data-dir", t.TempDir(), "--kafka-addr=127.0.0.1:0", "--http-addr=127.0.0.1:0", "--insecure", "--debug-addr", addr)
		if code != command.ExitFailed || !strings.Contains(log, "use a loopback address") {
			t.Errorf("--debug-addr %s: code %d, stderr %q; want it refused, --insecure or not", addr, code, log)
		}
	}
}

func TestProfilesAreServed(t *testing.T) {
	t.Parallel()
	s := serve(t, openTempDir(t), "--debug-addr=127.0.0.1:0")
	defer s.end(t, syscall.SIGTERM)
	poll.Until(t, "the log", func() bool { return strings.Contains(s.Stderr.String(), "msg=ready") }) // stderr is a separate pipe
	res, err := http.Get(regexp.MustCompile(`http://\S+/debug/pprof/`).FindString(s.Stderr.String()) + "goroutine?debug=1")
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	if body, err := io.ReadAll(res.Body); err != nil || !strings.Contains(string(body), "(*serveCommand).Run") {
		t.Errorf("goroutines: %.200q, %v; want queen serve among them", body, err)
	}
}
