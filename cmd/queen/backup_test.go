//go:build release

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
)

// A backup of a busy broker is restored, backed up again while stopped, and restored from a
// pipe. The result must have the messages, ids, offsets and settings, but not the source's broker.
func TestBackupAndRestoreRoundTrip(t *testing.T) {
	t.Parallel()
	root := openTempDir(t)
	source, first, second := filepath.Join(root, "the source"), filepath.Join(root, "first, copy"), filepath.Join(root, "second")
	file := filepath.Join(root, "queen.tar.zst")
	f := func(wantCode int, want, stdin string, args ...string) string {
		t.Helper()
		code, out, log := runQueenWithStdin(stdin, args...)
		if code != wantCode || !strings.Contains(out+log, want) {
			t.Fatalf("queen %q: code %d, stdout %.2000q, stderr %s; want code %d and %q", args, code, out, log, wantCode, want)
		}
		return out
	}
	f(1, "no embedded database", "", "backup", file, "--data-dir", source)
	f(1, "no embedded database", "", "doctor", "--data-dir", source)
	f(2, "pg_dump", "", "backup", file, "--database-url", "host="+root)

	serve(t, source, "--database-schema=other").end(t, syscall.SIGTERM) // a second installation
	b := serve(t, source, "--broker-id=7")
	url := "--url=http://" + readyPattern.FindStringSubmatch(b.ready)[2]
	f(0, "queued", "", "push", "orders", "1", "--id", "a", url)
	f(0, "queued", "", "push", "orders", "2", "--id", "b", url)
	f(0, "registered", `"int"`, "schema", "register", "kept", "-", url)
	applicationSQL(t, b)(`CREATE TABLE invoices AS SELECT 7 AS id; SELECT queen.schedule('later', 7, '1', '2099-01-01', key => 'k')`, "")
	f(0, `"data":1`, "", "pop", "orders", "-g", "g", "-n", "1", "--auto-ack", url)
	f(0, "Messages    2\nUnconsumed  1\n", "", "status", "-o", "table", url)
	// The exit code depends on this machine's free space.
	if _, out, log := runQueen("doctor", "--data-dir", source, "-o", "table"); !strings.Contains(out, "ok      advertised address  broker 7") {
		t.Errorf("queen doctor: %s%s", out, log)
	}
	// Not loaded by the running source. A restore that applied it would wait for the standby.
	if err := os.WriteFile(filepath.Join(source, "pg", "local.conf"), []byte("synchronous_standby_names = 'absent'\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	var writer sync.WaitGroup
	var done atomic.Bool
	defer done.Store(true)
	writer.Go(func() {
		for i := 0; i < 500 && !done.Load(); i++ {
			runQueen("push", "busy", "0", "--id", fmt.Sprint(i), url)
		}
	})
	f(0, "backing up: ", "", "backup", file, "--data-dir", source)
	done.Store(true)
	writer.Wait()
	f(0, "queued", "", "push", "orders", "3", "--id", "later", url)
	f(0, "registered", `"long"`, "schema", "register", "lost", "-", url)
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
		t.Fatalf("the backup must be private: %v, %v", info, err)
	}
	f(1, `installed in ["other" "queen"]`, "", "backup", "-", "--data-dir", source, "--database-schema=typo")
	f(1, "already exists", "", "backup", file, "--data-dir", source)
	f(1, "already exists", "", "restore", file, "--data-dir", source)
	b.end(t, syscall.SIGTERM)
	if !strings.Contains(b.Stderr.String(), "new, empty installation") {
		t.Errorf("no warning about the second installation:\n%s", b.Stderr)
	}

	f(0, "restoring: ", "", "restore", file, "--data-dir", first)
	stream := f(0, "", "", "backup", "-", "--data-dir", first)
	f(1, "damaged or incomplete", stream[:len(stream)/10], "restore", "-", "--data-dir", second)
	f(1, "damaged or incomplete", stream[:len(stream)-4]+"oops", "restore", "-", "--data-dir", second) // the checksum
	f(0, "restored to", stream, "restore", "-", "--data-dir", second, "--database-schema=other")
	if err := os.Remove(filepath.Join(second, "pg", "local.conf")); err != nil {
		t.Fatal(err)
	}

	b = serve(t, second)
	applicationSQL(t, b)(`SELECT 1 / count(*) FROM invoices WHERE id = 7; DROP TABLE invoices; SELECT queen.push('invoices', '7');
		SELECT 1 / queen.cancel_timer('later', 7)::int`, "")
	url = "--url=http://" + readyPattern.FindStringSubmatch(b.ready)[2]
	if out := f(0, "Broker 1 ", "", "status", "-o", "table", url); strings.Contains(out, "Broker 7") {
		t.Errorf("the copy advertises the source's broker:\n%s", out)
	}
	f(0, `"int"`, "", "schema", "show", "kept", "--text", url)
	f(3, "not found", "", "schema", "show", "lost", url)
	f(0, `"status":"duplicate"`, "", "push", "orders", "1", "--id", "a", url)
	f(0, `"data":2`, "", "pop", "orders", "-g", "g", "-n", "1", url)
	f(0, `"status":"queued"`, "", "push", "orders", "3", "--id", "later", url)
	b.end(t, syscall.SIGTERM)
}
