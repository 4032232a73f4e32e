//go:build release

package main

import (
	"io"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// openTerminal returns both ends of a new terminal.
func (s cliSession) openTerminal() (screen, tty *os.File) {
	s.Helper()
	screen, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	s.must(err)
	s.Cleanup(func() { _ = screen.Close() })
	s.must(unix.IoctlSetPointerInt(int(screen.Fd()), unix.TIOCSPTLCK, 0))
	number, err := unix.IoctlGetUint32(int(screen.Fd()), unix.TIOCGPTN)
	s.must(err)
	tty, err = os.OpenFile("/dev/pts/"+strconv.Itoa(int(number)), os.O_RDWR|unix.O_NOCTTY, 0)
	s.must(err)
	return screen, tty
}

// onTerminal runs a command that must succeed, and returns the little that it writes to a terminal as stderr.
func (s cliSession) onTerminal(line string) string {
	s.Helper()
	screen, stderr := s.openTerminal()
	code := run(s.Context(), s.args(line), strings.NewReader(""), io.Discard, stderr)
	s.must(stderr.Close())
	shown, _ := io.ReadAll(screen) // ends with EIO
	if code != 0 {
		s.Errorf("queen %s: exit code %d: %s", line, code, shown)
	}
	return strings.ReplaceAll(string(shown), "\r\n", "\n")
}

func TestNewQueueIsExplainedOnATerminal(t *testing.T) {
	t.Parallel()
	s := newSession(t)
	for _, c := range [][2]string{
		{"queue create bare", `"bare" is a queue, with a deduplication window of 1h\. It keeps messages forever`},
		{"queue set plain", `"plain" is a queue, with a deduplication window of 1h\. It keeps messages forever, even completed ones\. .*deleteCompleted=true`},
		{"queue set plain retryLimit=1", `^$`},
		{"queue set aged retentionSeconds=2d dedupWindowSeconds=0", `deduplication off\. It keeps messages for 2d, read or not\n$`},
		{"queue set sized retentionBytes=1000000", `until their partition exceeds 1000000 bytes`},
		{"queue set kept retentionSeconds=2d retentionEnabled=false", `forever`},
		{"queue create jobs --preset jobs", `"jobs" is a job queue, .*It keeps messages until they are completed\n$`},
		{"queue create jobs --preset jobs --if-not-exists", `^$`},
		{"queue set both --preset jobs retentionSeconds=1h", `job queue, .*until they are completed or for 1h, read or not\n$`},
	} {
		if log := s.onTerminal(c[0]); !regexp.MustCompile(c[1]).MatchString(log) {
			t.Errorf("queen %s: want %q in %q", c[0], c[1], log)
		}
	}
	s.ok("queue set piped", `^{.*}\n$`)
	s.ok("queue create piped-jobs --preset jobs", `^{.*}\n$`)
}

func TestReplayShowsAProgressBarOnATerminal(t *testing.T) {
	t.Parallel()
	s := newSession(t)
	s.ok("push q --file "+writeTemp(t, strings.Repeat("1\n", 1250)), "")
	s.reject("q --unordered")
	if shown := s.onTerminal("dlq replay q --all"); !strings.HasSuffix(shown, " 80%  1000 of 1250 replayed\r\x1b[K") {
		t.Errorf("got %q", shown)
	}
}

func TestASeekAsksOnATerminalBeforeItSkipsMessages(t *testing.T) {
	t.Parallel()
	s := newSession(t)
	s.ok("push q 1 2 3 4", "")
	seek := func(flags, typed string, wantCode int, wantLog string) {
		t.Helper()
		screen, tty := s.openTerminal()
		defer tty.Close()
		_, err := screen.WriteString(typed)
		s.must(err)
		var log strings.Builder
		if code := run(s.Context(), s.args("group seek g q "+flags), tty, tty, &log); code != wantCode || !regexp.MustCompile(wantLog).MatchString(log.String()) {
			t.Errorf("seek %s: exit code %d and %q, want %d and %q", flags, code, &log, wantCode, wantLog)
		}
	}
	seek("--to-end", "\n", 1, `skips: 4\nSkip them\? .*nothing was changed`)
	seek("--to-end --dry-run", "", 0, `skips: 4\n.*would create group`)
	seek("--to-time 2999-01-01", "", 1, "in the future")
	seek("--to-offset 1 -p Default", "y\n", 0, `skips: 1\nSkip them`)
	seek("--to-offset 2 -p Default --yes", "", 0, `skips: 1\n$`)

	// A script gets no question.
	null, err := os.OpenFile(os.DevNull, os.O_RDWR, 0)
	s.must(err)
	defer null.Close()
	var log strings.Builder
	if code := run(s.Context(), s.args("group seek g q --to-end"), null, null, &log); code != 0 || !strings.HasSuffix(log.String(), "skips: 2\n") {
		t.Errorf("exit code %d and %q", code, &log)
	}
	s.ok("queue purge q --yes", "")
	seek("--to-time=-1h", "", 0, "no longer reaches back that far in 1 of 1 partitions")
}
