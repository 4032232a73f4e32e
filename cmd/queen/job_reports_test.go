//go:build release

package main

import (
	"io"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"

	"queenmq/cmd/queen/internal/command"
	"queenmq/compat/testkit/poll"
)

func TestCommandsReportOnGroupsAndJobs(t *testing.T) {
	t.Parallel()
	b := serve(t, openTempDir(t))
	defer b.end(t, os.Interrupt)
	url := readyPattern.FindStringSubmatch(b.ready)[2]
	t.Run("failing jobs", func(t *testing.T) { adviceSession{t, url}.failingJobs() })
	t.Run("mistyped seek", func(t *testing.T) { adviceSession{t, url}.mistypedSeek() })
	t.Run("uncommitted job", func(t *testing.T) { adviceSession{t, url}.uncommittedJob() })
	t.Run("rejected push", func(t *testing.T) { adviceSession{t, url}.rejectedPush(applicationSQL(t, b)) })
}

func (s adviceSession) uncommittedJob() {
	s.run(0, "queue", "create", "credits", "--preset", "jobs")
	s.run(0, "push", "credits", "1", "--id", "a")
	_, log := s.run(0, "work", "credits", "--require-complete", "--idle-timeout", "1ms", "--", "true")
	job, _ := s.run(0, "job", "get", "credits", "a")
	s.contains(log, "job failed", "did not commit")
	s.contains(job, "did not commit")
}

func (s adviceSession) rejectedPush(app func(sql, refusal string)) {
	s.run(0, "queue", "create", "photos", "--preset", "jobs")
	app(`SELECT queen.push('photos', rpad('1', 1100000), 'a')`, "maxMessageBytes")
	results, summary := s.run(command.ExitFailed, "push", "photos", "1", `"`+strings.Repeat("x", 1100000)+`"`)
	s.contains(results, "queued", "message_too_large")
	s.contains(summary, "1 of 2 messages were not stored")

	app(`BEGIN; SELECT queen.push('photos', rpad('1', 2000), 'b')`, "")
	s.run(0, "queue", "set", "photos", "maxMessageBytes=1024")
	app(`COMMIT`, "")
	_, found := s.run(command.ExitNotFound, "find", "photos", "b")
	_, job := s.run(command.ExitNotFound, "job", "get", "photos", "b")
	s.contains(found, "rejected it", "maxMessageBytes", "outbox_retry")
	s.contains(job, "rejected it", "maxMessageBytes", "outbox_retry")
}

func (s adviceSession) failingJobs() {
	table := func(line string) string {
		stdout, _ := s.run(0, strings.Fields(line+" -o table")...)
		return strings.Join(strings.Fields(stdout), " ")
	}
	table("topic create __consumer_offsets")
	table("queue create mail --preset jobs")
	table("queue set mail retryDelay=1h retryDelayMax=1h")
	table("push mail 1 2")
	traceback := "Traceback (most recent call last):\n" + strings.Repeat("  File \"mail.py\", line 7\n", 300) + "ValueError: \x1b the customer has no mail address\n"
	for _, status := range []string{"failed", "dlq"} {
		popped, _ := s.run(0, "pop", "mail", "-n", "1")
		if code, _, stderr := runQueenWithStdin(popped, "ack", "--url", s.url, "--status", status, "--reason", traceback); code != 0 {
			s.Fatal(stderr)
		}
	}
	for _, line := range []string{"job list mail", "dlq list mail"} {
		s.contains(table(line), `Traceback (most recent call last): … ValueError: \x1b the customer has no mail address`)
	}
	s.contains(table("status"), "Topics 1 Partitions 1", "Failing jobs 1;", "Dead letters 1;")
	response, err := http.Get("http://" + s.url + "/metrics")
	if err != nil {
		s.Fatal(err)
	}
	defer response.Body.Close()
	metrics, _ := io.ReadAll(response.Body)
	s.contains(strings.Join(regexp.MustCompile(`(?m)^queen_(topics|partitions) .*`).FindAllString(string(metrics), -1), ", "), "queen_partitions 1, queen_topics 1")
	table("pop mail -g busy")
	s.contains(table("group describe busy"), "HTTP workers hold leases in 1 of 1 partitions")
	for _, line := range []string{"group list", "group get __QUEUE_MODE__"} {
		poll.Until(s.T, "an age in "+line, func() bool { return !strings.Contains(table(line), " 0s ") })
	}
}

func (s adviceSession) mistypedSeek() {
	const group = "-it's $HOME `x`"
	s.run(0, "push", "--", "-a b", "1")
	s.run(0, "push", "other", "1")
	s.run(0, "pop", "other", "--auto-ack", "--group="+group)
	s.run(0, "topic", "create", "fixed")
	s.run(0, "queue", "create", "empty", "--preset", "jobs")
	for _, args := range [][]string{{"--", group, "-a b"}, {"-p", "Default", "--", group, "-a b"}, {"typo", "fixed"}, {"__QUEUE_MODE__", "empty"}} {
		seek := append([]string{"group", "seek", "--to-end"}, args...)
		_, warning := s.run(0, seek...)
		warning = strings.TrimPrefix(warning, "queen: unfinished messages that this seek skips: 1\n")
		s.contains(warning, "the seek created")
		if _, again := s.run(0, seek...); again != "" {
			s.Errorf("queen %q warns of an existing group: %s", seek, again)
		}
		s.follow(warning)
	}
	s.run(3, "pop", "other", "--group="+group)
}
