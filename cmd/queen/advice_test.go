//go:build long

package main

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"queenmq/cmd/queen/internal/command"
	"queenmq/compat/testkit/poll"
	"queenmq/queen/api"
)

// adviceSession runs commands, and the commands that their warnings advise.
type adviceSession struct {
	*testing.T
	url string
}

func (s adviceSession) run(wantCode int, args ...string) (stdout, stderr string) {
	s.Helper()
	end := slices.Index(append(slices.Clone(args), "--"), "--")
	code, stdout, stderr := runQueenWithStdin("", slices.Concat(args[:end], []string{"--url", s.url}, args[end:])...)
	if code != wantCode {
		s.Fatalf("queen %q: code %d, want %d: %s%s", args, code, wantCode, stdout, stderr)
	}
	return stdout, stderr
}

func (s adviceSession) contains(got string, parts ...string) {
	s.Helper()
	for _, part := range parts {
		if !strings.Contains(got, part) {
			s.Errorf("%q lacks %q", got, part)
		}
	}
}

// shellCommands lets a shell split a line of queen commands into words.
func shellCommands(t *testing.T, line string) (commands [][]string) {
	t.Helper()
	words, err := exec.CommandContext(t.Context(), "bash", "-c", `queen() { printf '%s\0' "$@"; echo; }; `+line).Output()
	if err != nil || len(words) == 0 {
		t.Fatalf("no command in %q: %v", line, err)
	}
	for command := range strings.Lines(string(words)) {
		commands = append(commands, strings.Split(strings.TrimSuffix(command, "\x00\n"), "\x00"))
	}
	return commands
}

// follow runs the commands that each line advises.
func (s adviceSession) follow(warnings string) {
	s.Helper()
	for line := range strings.Lines(warnings) {
		_, advised, _ := strings.Cut(line, "run: ")
		for _, args := range shellCommands(s.T, advised) {
			s.run(0, args...)
		}
	}
}

// warnsUntilFixed requires a warning from a command, and none once its advice has been followed.
func (s adviceSession) warnsUntilFixed(line string, parts ...string) {
	s.Helper()
	_, warnings := s.run(0, strings.Fields(line)...)
	s.contains(warnings, parts...)
	s.follow(warnings)
	if _, again := s.run(0, strings.Fields(line)...); again != "" {
		s.Errorf("queen %s still warns after %q: %s", line, warnings, again)
	}
}

func (s adviceSession) workers() {
	s.warnsUntilFixed("queue set billed retentionGroups=billing", "keeps finished jobs", "workerGroups=billing")

	s.run(0, "queue", "create", "mail", "--preset", "jobs")
	s.run(0, "push", "mail", "1", "2")
	var batch api.Batch
	popped, _ := s.run(0, "pop", "mail", "--group", "mailers", "--batch", "1")
	if err := json.Unmarshal([]byte(popped), &batch); err != nil {
		s.Fatal(err)
	}
	s.contains(batch.Warning, `queue "mail" keeps finished jobs`, "workerGroups=mailers")
	s.follow(batch.Warning)
	popped, _ = s.run(0, "pop", "mail", "--group", "mailers")
	if strings.Contains(popped, "warning") {
		s.Errorf("a named worker gets a warning: %s", popped)
	}

	s.run(0, "queue", "create", "shared", "--preset", "jobs")
	s.run(0, "push", "shared", "1")
	s.run(0, "pop", "shared")
	popped, _ = s.run(0, "pop", "shared", "--group", "look")
	if _, warning := s.run(0, "queue", "set", "shared", "retryLimit=5"); strings.Contains(popped, "warning") || warning != "" {
		s.Errorf("a queue with workers gets a warning: %s%s", popped, warning)
	}

	s.run(0, "push", "unread", "1")
	s.run(0, "group", "seek", "__QUEUE_MODE__", "unread", "--to-end")
	_, warning := s.run(0, "queue", "set", "unread", "deleteCompleted=true")
	s.contains(warning, `queue "unread" ("__QUEUE_MODE__") started after its oldest jobs`)
}

func (s adviceSession) conversion() {
	s.run(0, "push", "bystander", "1")
	s.run(0, "pop", "bystander", "--auto-ack")
	for _, c := range [][2]string{{"plain", "__QUEUE_MODE__"}, {"-it's $HOME; *", "-g `x` \"y\""}, {"two  spaces\u202e\\", "=!'\u0085"}} {
		queue, pop := c[0], []string{"pop", "--auto-ack", "--batch", "1", "--group=" + c[1]}
		s.run(0, "push", "--", queue, "1", "2")
		s.run(0, append(pop, "--", queue)...)
		_, refusal := s.run(1, "queue", "set", "--preset", "jobs", "--", queue, `retentionGroups=["later"]`)
		s.follow(refusal)
		batch, _ := s.run(0, append(pop, "--unordered", "--", queue)...)
		s.contains(batch, `"offset":1`)
		_, refusal = s.run(1, "queue", "set", "--", queue, "ordered=true")
		s.contains(refusal, "has a group that does not read it with order=partition")
	}
	s.run(3, "pop", "bystander")

	// A topic with a running job, and a group that a seek has prepared for Kafka consumers.
	line := func(code int, line string) (stdout, stderr string) { return s.run(code, strings.Fields(line)...) }
	line(0, "topic create fixed")
	line(0, "push fixed 1 2 3 --key k")
	line(0, "group seek stream fixed --to-end")
	running, _ := line(0, "pop fixed -g g -n 1")
	line(3, "queue convert fixde --preset jobs")
	line(3, "queue convert fixed --preset jobs --group typo")
	options, _ := line(0, "queue get fixed")
	s.contains(options, `"ordered":true`)
	paused := func() bool { out, _ := line(0, "group get g"); return strings.Contains(out, `"paused":true`) }
	_, refusal := line(command.ExitRetry, "queue convert fixed --preset jobs order=key --wait 1ms")
	s.contains(refusal, "still has running jobs", "retryLimit was 8, and is now 24")
	options, _ = line(0, "queue get fixed")
	s.contains(options, `"deleteCompleted":false`, `"order":"key"`)
	if paused() {
		s.Fatal("a failed conversion has left the group paused")
	}
	done := make(chan string, 1)
	go func() {
		_, stdout, stderr := runQueen("queue", "convert", "fixed", "--url", s.url)
		done <- stdout + stderr
	}()
	poll.Until(s, "the pause", paused)
	line(0, "group pause g fixed") // an operator's pause outlasts the conversion
	runQueenWithStdin(running, "ack", "--url", s.url)
	s.contains(<-done, `{"consumerGroup":"g","result":"converted","paused":true}`, `{"consumerGroup":"stream","result":"unchanged"}`)
	line(0, "group resume g fixed")
	batch, _ := line(0, "pop fixed -g g -n 9 --order key")
	s.contains(batch, `"unordered":true`, `"offset":1`)
	line(3, "pop fixed -g g")

	line(0, "pop bystander -g keyed --order key --auto-ack")
	results, _ := line(0, "queue convert bystander --preset jobs")
	s.contains(results, `"keyed","result":"skipped"`)
}

func (s adviceSession) deletion() {
	s.run(0, "topic", "create", "d-00", "-p", "250")
	s.run(0, "group", "seek", "wide", "d-00", "--to-end")
	add := func(queue string) {
		s.run(0, "push", queue, "1")
		s.run(0, "pop", queue, "--auto-ack", "--group", "wide")
	}
	add("d-01\u202e")
	_, question := s.run(2, "group", "delete", "wide")
	s.contains(question, `in all its queues ("d-00", "d-01\u202e"),`, "--queue NAME")
	_, question = s.run(2, "group", "delete", "wide", "--queue", "d-00")
	s.contains(question, `in queue "d-00",`)
	for i := 2; i < 12; i++ {
		add(fmt.Sprintf("d-%02d", i))
	}
	stdout, note := s.run(0, "group", "delete", "wide", "--yes")
	s.contains(note, `"d-09" and more`)
	s.contains(stdout, `{"success":true,"deleted":true,"consumerGroup":"wide"}`)
	_, question = s.run(2, "group", "delete", "wide")
	s.contains(question, "in all its queues,")
}

func (s adviceSession) existing() {
	s.run(0, "push", "pushed", "1")
	converted, _ := s.run(0, "queue", "create", "pushed", "--preset", "jobs", "--if-not-exists")
	s.contains(converted, `"ordered":false`)
	s.run(0, "queue", "set", "ordered", "leaseTime=9")
	_, conflict := s.run(1, "queue", "create", "ordered", "--preset", "jobs", "--if-not-exists", "retryLimit=3")
	s.contains(conflict, "queen queue convert ordered retryLimit=3 --preset jobs")
	s.run(0, "queue", "set", "unordered", "ordered=false")
	before, _ := s.run(0, "queue", "get", "unordered")
	if stdout, _ := s.run(0, "queue", "create", "unordered", "--preset", "jobs", "--if-not-exists"); stdout != before {
		s.Errorf("stdout is %s, want %s", stdout, before)
	}
	_, changed := s.run(0, "queue", "create", "unordered", "--preset", "jobs", "--if-not-exists", "retryLimit=3", "retentionSeconds=2d")
	s.contains(changed, `the declaration of "unordered" has changed retentionSeconds, retryLimit`)
	s.run(0, "queue", "set", "unordered", "retryLimit=8", "retentionSeconds=0")
	s.warnsUntilFixed("queue create unordered --preset jobs --if-not-exists retryLimit=3 retentionSeconds=2d",
		"deleteCompleted=false", "queen queue set unordered retentionSeconds=2d retryLimit=3 --preset jobs\n")
	_, warning := s.run(0, "topic", "create", "pushed", "-p", "1", "--if-not-exists")
	s.contains(warning, "cannot become a topic")

	s.run(0, "topic", "create", "made", "-p", "2", "-c", "retention.ms=1d")
	s.warnsUntilFixed("topic create made --if-not-exists -p 3 -c retention.ms=24h -c segment.ms=1h -c cleanup.policy=COMPACT,delete",
		"keeps partitions=2", "keeps cleanup.policy=delete, segment.ms=604800000.")
	_, warning = s.run(0, "topic", "create", "made", "-p", "1", "--if-not-exists")
	s.contains(warning, "cannot be removed")
}

func (s adviceSession) noEffect() {
	if _, warning := s.run(0, "queue", "create", "limits", "--preset", "jobs", "retryLimit=30", "retryDelay=90m"); warning != "" {
		s.Errorf("the preset raises its limits, but warns: %s", warning)
	}
	s.warnsUntilFixed("queue set limits retryLimit=100 retryDelay=2h", "limits maxDeliveries=101\nqueen: retryDelay=2h is limited by")
	for _, line := range []string{
		"queue create capped --preset jobs maxDeliveries=5", "queue set capped retentionEnabled=false", "queue create capped --preset jobs --if-not-exists",
	} {
		if _, warning := s.run(0, strings.Fields(line)...); warning != "" {
			s.Errorf("queen %s advises undoing a choice: %s", line, warning)
		}
	}
	stdout, warning := s.run(0, "topic", "create", "compacted", "-c", "cleanup.policy=compact", "-c", "retention.ms=30d")
	s.contains(warning, "retention.ms=30d has no effect with cleanup.policy=compact")
	s.contains(stdout, `"warning":"retention.ms=30d`)
	s.warnsUntilFixed("topic alter-config compacted --set retention.bytes=1GB", "retention.bytes=1000000000")
}
