//go:build release

package main

import "testing"

func TestTimerCommands(t *testing.T) {
	t.Parallel()
	addresses := readyPattern.FindStringSubmatch(serve(t, openTempDir(t)).ready)
	s := adminSession{t, addresses[1], "http://" + addresses[2]}
	s.run(0, `"deliverAt":"2099-01-02T00:00:00.000Z"`, "timer schedule later a/../b?% \x1b[31m --text --at 2099-01-02 --key k -H h=\x1b --id 7")
	s.run(0, "scheduled", "timer schedule later c 1 --in 3650d -o table")
	s.run(0, `h=\x1b`, "timer show later a/../b?% -o table")
	s.run(0, `more: --after "a/../b?%"`, "timer list later -n 1 -o table")
	s.run(0, `"rows":[]`, "timer list later --failing")
	s.run(0, "2        0        later", "timer list -o table")

	s.run(0, "only timers so far: later", "queue list -o table")
	for _, line := range []string{"queue get later", "queue depth later", "queue browse later", "topic describe later", "consume later", "dlq list later", "find later 7"} {
		s.run(1, "has pending timers but no messages yet", line)
		s.run(1, "see them with queen timer list QUEUE", line)
	}
	s.run(3, "queen queue list", "queue get other")

	s.run(0, "cancelled", "timer cancel later a/../b?%")
	s.run(3, "has no pending timer", "timer cancel later a/../b?%")
	s.run(3, "has no pending timer", "timer show later a/../b?%")
	s.run(0, "queued", "push pushed 1 --id 7")
	s.run(0, "it will store nothing", "timer schedule pushed t 1 --in 30m --id 7")
	s.run(0, "duplicate", "timer show pushed t -o table")
	s.run(2, "exactly one of --in", "timer schedule later d 1")
	s.run(2, "--in ", "timer schedule later d 1 --in soon")
	s.run(2, "is not JSON", "timer schedule later d { --in 1h")
	s.run(2, "require a queue", "timer list --failing")
	s.run(1, "100 years", "timer schedule later d 1 --at 9999-01-01")
}

func TestRepeatingTimerCommands(t *testing.T) {
	t.Parallel()
	addresses := readyPattern.FindStringSubmatch(serve(t, openTempDir(t)).ready)
	s := adminSession{t, addresses[1], "http://" + addresses[2]}
	s.run(0, "then  ", "timer schedule q a 1 --cron @yearly --time-zone Asia/Tokyo -o table")
	s.run(0, "unchanged", "timer schedule q a 1 --cron @yearly --time-zone Asia/Tokyo")
	s.run(1, "set q dedupUntil=completed", "timer schedule q b 1 --every 30m --id job-1")
	s.run(0, "scheduled", "timer schedule q b 1 --every 2h --id job-1")
	s.run(0, "every 2h", "timer list q -o table")
	s.run(0, "@yearly (Asia/Tokyo)", "timer show q a -o table")
	s.run(1, "queen timer cancel q b", "job cancel q job-1")
	s.run(0, "queued", "push q 1")
	s.run(1, "queen timer cancel q b", "job cancel q job-1")
	s.run(3, "queen timer show q b", "job get q job-1")
	s.run(2, "exactly one of", "timer schedule q c 1 --every 1h --in 1h")
	s.run(2, "only to --cron", "timer schedule q c 1 --every 1h --time-zone UTC")
	s.run(2, "--every ", "timer schedule q c 1 --every often")
	s.run(1, "must be from 1s", "timer schedule q c 1 --every 10ms")
	s.run(1, `\x1b`, "timer schedule q c 1 --cron \x1b[31m")
}
