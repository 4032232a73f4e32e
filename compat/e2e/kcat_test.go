//go:build release

package e2e

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
	"queenmq/compat/internal/suite"
	"queenmq/compat/testkit/logs"
	"queenmq/compat/testkit/poll"
)

// kcat runs kcat, the command-line client built on librdkafka, and returns its stdout.
func kcat(ctx context.Context, t *testing.T, args ...string) []byte {
	t.Helper()
	cmd := exec.CommandContext(ctx, "kcat", args...)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("kcat %s: %v\n%s", strings.Join(args, " "), err, stderr.Bytes())
	}
	return out
}

// kcat produces and consumes 100,000 lines with keys and headers, in every codec.
func TestKcatRoundTrip(t *testing.T) {
	t.Parallel()
	p := harness.Shared(t)
	const n = 100_000
	var in, want bytes.Buffer
	for i := range n {
		value := fmt.Sprintf("line %d of %d, long enough to be worth compressing: %x", i, n, i*i)
		fmt.Fprintf(&in, "key-%d|%s\n", i, value)
		fmt.Fprintf(&want, "%d|key-%d|h1=one,h2=|%s\n", i, i, value)
	}
	file := filepath.Join(t.TempDir(), "lines")
	if err := os.WriteFile(file, in.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range suite.Codecs {
		t.Run(c.Name, func(t *testing.T) {
			t.Parallel()
			ctx := harness.Within(t, 2*time.Minute)
			topic := "kcat-" + c.Name
			kcat(ctx, t, "-P", "-q", "-b", p.Kafka, "-t", topic, "-p", "0", "-K", "|", "-z", c.Name,
				"-H", "h1=one", "-H", "h2=", "-l", file)
			got := kcat(ctx, t, "-C", "-q", "-b", p.Kafka, "-t", topic, "-p", "0", "-o", "beginning", "-e",
				"-f", "%o|%k|%h|%s\n")
			if !bytes.Equal(got, want.Bytes()) {
				t.Errorf("came back changed: %s", firstDifference(got, want.Bytes()))
			}
		})
	}
}

// librdkafka gives up its partitions after a session without a response to a heartbeat.
func TestKcatKeepsItsPartitionsWhileItsCommitHangs(t *testing.T) {
	t.Parallel()
	dir := broker.TempDataDir(t)
	p := harness.Start(t, broker.Config{DataDir: dir})
	var log string
	for attempt := range 4 { // a busy machine can delay a heartbeat too
		log = consumeWithLockedOffsets(t, p, dir, fmt.Sprint("locked-", attempt))
		if !strings.Contains(log, sessionTimedOut) {
			return
		}
	}
	t.Errorf("the session timed out in each attempt. The last one logged:\n%s", log)
}

const sessionTimedOut = "|SESSTMOUT|"

// consumeWithLockedOffsets returns the log of a consumer, once a commit has run out of retries or the consumer has lost its session.
func consumeWithLockedOffsets(t *testing.T, p *broker.Process, dir, name string) string {
	ctx, cancel := context.WithCancel(harness.Within(t, 3*time.Minute))
	defer cancel()
	db, producer := harness.Database(ctx, t, dir), harness.Kafka(t, p, kgo.DefaultProduceTopic(name), kgo.AllowAutoTopicCreation())
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(producer.ProduceSync(ctx, kgo.StringRecord("first")).FirstErr())
	var log logs.Buffer
	cmd := exec.CommandContext(ctx, "kcat", "-b", p.Kafka, "-G", name, "-d", "cgrp", "-X", "auto.offset.reset=earliest",
		"-X", "session.timeout.ms=6000", "-X", "auto.commit.interval.ms=1000", name)
	cmd.Stderr = &log
	must(cmd.Start())
	defer func() { cancel(); _ = cmd.Wait() }()

	tx, err := db.Begin(ctx)
	must(err)
	defer func() { _ = tx.Rollback(ctx) }()
	poll.Within(time.Minute).Until(t, "the first offset is stored and locked", func() bool {
		locked, err := tx.Exec(ctx, `SELECT FROM queen.cursors WHERE group_name = $1 FOR UPDATE`, name)
		must(err)
		return locked.RowsAffected() > 0
	})
	before := len(log.String()) // joining the group can get the same error
	must(producer.ProduceSync(ctx, kgo.StringRecord("second")).FirstErr())
	poll.Within(2*time.Minute).Until(t, "a commit has run out of retries", func() bool {
		return strings.Contains(log.String()[before:], "Coordinator load in progress") || strings.Contains(log.String(), sessionTimedOut)
	})
	return log.String()
}

func firstDifference(got, want []byte) string {
	g, w := bytes.Split(got, []byte("\n")), bytes.Split(want, []byte("\n"))
	for i := range min(len(g), len(w)) {
		if !bytes.Equal(g[i], w[i]) {
			return fmt.Sprintf("line %d is %q, want %q", i, g[i], w[i])
		}
	}
	return fmt.Sprintf("%d lines, want %d", len(g), len(w))
}

// kcat -G joins a group, and a second run resumes where the first stopped.
func TestKcatGroup(t *testing.T) {
	t.Parallel()
	p, ctx := harness.Shared(t), harness.Within(t, 2*time.Minute)
	const topic, group = "kcat-group", "kcat-readers"
	lines := func(from int) string {
		var b strings.Builder
		for i := range 1000 {
			fmt.Fprintf(&b, "line %d\n", from+i)
		}
		return b.String()
	}
	for run := range 2 {
		want := lines(run * 1000)
		file := filepath.Join(t.TempDir(), "lines")
		if err := os.WriteFile(file, []byte(want), 0o600); err != nil {
			t.Fatal(err)
		}
		kcat(ctx, t, "-P", "-q", "-b", p.Kafka, "-t", topic, "-p", "0", "-l", file)
		got := kcat(ctx, t, "-q", "-b", p.Kafka, "-G", group, "-c", "1000",
			"-X", "auto.offset.reset=earliest", topic)
		if string(got) != want {
			t.Errorf("run %d: %s", run, firstDifference(got, []byte(want)))
		}
	}
}
