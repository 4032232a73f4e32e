package harness

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"queenmq/compat/broker"
)

// used holds the cumulative CPU time of the broker and its database at one moment.
type used struct {
	Broker, Database time.Duration
	At               time.Time
}

func (u used) All() time.Duration { return u.Broker + u.Database }

// hasProc selects the source of process statistics. Linux has /proc, and its ps rounds CPU times to
// seconds and may not be installed. Other systems use ps.
const hasProc = runtime.GOOS == "linux"

// UsedBy returns the CPU times so far. The database's time includes backends that have exited.
func UsedBy(t *testing.T, pid int, dataDir string) used {
	t.Helper()
	pg, err := broker.Postgres(dataDir)
	if err != nil {
		t.Fatal(err)
	}
	list := processesFromPS
	if hasProc {
		list = processesFromProc
	}
	var u used
	for _, p := range list(t) {
		switch {
		case p.id == pid:
			u.Broker += p.cpu
		case p.id == pg.PID:
			u.Database += p.cpu + p.exitedChildren
		case p.parent == pg.PID:
			u.Database += p.cpu
		}
	}
	u.At = time.Now()
	return u
}

// processTimes holds the user and system CPU time of one process.
type processTimes struct {
	id, parent          int
	cpu, exitedChildren time.Duration
}

func processesFromProc(t *testing.T) (all []processTimes) {
	t.Helper()
	entries, err := os.ReadDir("/proc")
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		id, err := strconv.Atoi(e.Name())
		if err != nil {
			continue
		}
		text, err := os.ReadFile("/proc/" + e.Name() + "/stat")
		if err != nil {
			continue // it has exited
		}
		fields := strings.Fields(string(text)[strings.LastIndexByte(string(text), ')')+1:])
		ticks := func(from, to int) (sum time.Duration) {
			for _, f := range fields[from:to] {
				n, _ := strconv.ParseInt(f, 10, 64)
				sum += time.Duration(n) * time.Second / 100
			}
			return sum
		}
		parent, _ := strconv.Atoi(fields[1])
		all = append(all, processTimes{id, parent, ticks(11, 13), ticks(13, 15)})
	}
	return all
}

// processesFromPS counts exited children in cpu, because ps has no separate column for them.
func processesFromPS(t *testing.T) (all []processTimes) {
	t.Helper()
	for line := range strings.Lines(ps(t, "axS", "-o", "pid=", "-o", "ppid=", "-o", "time=")) {
		var p processTimes
		var clock string // [hours:]minutes:seconds, where seconds may have a fraction
		if _, err := fmt.Sscan(line, &p.id, &p.parent, &clock); err != nil {
			t.Fatalf("ps printed %q: %v", line, err)
		}
		for field := range strings.SplitSeq(clock, ":") {
			n, err := strconv.ParseFloat(field, 64)
			if err != nil {
				t.Fatalf("ps printed %q: %v", line, err)
			}
			p.cpu = 60*p.cpu + time.Duration(n*float64(time.Second))
		}
		all = append(all, p)
	}
	return all
}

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

// OverLimit fails a benchmark whose timing exceeds its limit. With FIGURES_ONLY set, as by
// `make bench NAME=report`, it only logs, because a slow machine's figures are still valid.
func OverLimit(t *testing.T, format string, args ...any) {
	t.Helper()
	t.Logf(format, args...)
	if os.Getenv("FIGURES_ONLY") == "" {
		t.Fail()
	}
}
