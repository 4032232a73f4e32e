package harness

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"testing"
)

// hasProc selects the source of process statistics. Linux has /proc, and its ps may not be
// installed. Other systems use ps.
const hasProc = runtime.GOOS == "linux"

// Resident returns a process's current and peak resident memory, in bytes. Without /proc the peak
// is unknown, and the current size is returned for both.
func Resident(t *testing.T, pid int) (now, peak int64) {
	t.Helper()
	bytes := func(kb string) int64 {
		var n int64
		if _, err := fmt.Sscan(kb, &n); err != nil {
			t.Fatalf("resident memory of process %d is %q: %v", pid, kb, err)
		}
		return n << 10
	}
	if !hasProc {
		now = bytes(ps(t, "-o", "rss=", "-p", strconv.Itoa(pid)))
		return now, now
	}
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		t.Fatal(err)
	}
	_, current, _ := strings.Cut(string(text), "VmRSS:")
	_, highest, _ := strings.Cut(string(text), "VmHWM:")
	return bytes(current), bytes(highest)
}

// Anonymous returns the resident bytes of a process without the pages of its executable. How many of
// those are mapped depends on the page cache, and differs by 10 MiB between runs. Only Linux reports it.
func Anonymous(t *testing.T, pid int) (bytes int64, known bool) {
	t.Helper()
	if !hasProc {
		return 0, false
	}
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		t.Fatal(err)
	}
	_, kb, _ := strings.Cut(string(text), "RssAnon:")
	if _, err := fmt.Sscan(kb, &bytes); err != nil {
		t.Fatalf("anonymous memory of process %d: %v", pid, err)
	}
	return bytes << 10, true
}

// ResidentMB is resident in MB.
func ResidentMB(t *testing.T, pid int) (now, peak int) {
	t.Helper()
	n, p := Resident(t, pid)
	return int(n >> 20), int(p >> 20)
}

func ps(t *testing.T, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "ps", args...)
	cmd.Env = append(os.Environ(), "LC_ALL=C") // for the decimal point
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v", cmd, err)
	}
	return string(out)
}

// Figure logs a measurement in the form that `make bench NAME=report` copies to compat/report/RESULTS.md.
func Figure(t *testing.T, measure, format string, args ...any) {
	t.Helper()
	t.Logf("figure: %s | %s", measure, fmt.Sprintf(format, args...))
}
