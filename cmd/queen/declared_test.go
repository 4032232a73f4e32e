//go:build long

package main

import (
	"context"
	"os"
	"strings"
	"testing"

	"queenmq/cmd/queen/internal/command"
	"queenmq/compat/testkit/poll"
	"queenmq/store/localpg"
)

func TestDeclaredQueuesAreCreatedOnceAndNeverChanged(t *testing.T) {
	t.Parallel()
	dir := openTempDir(t)
	s := adviceSession{t, readyPattern.FindStringSubmatch(serve(t, dir).ready)[2]}
	database, err := localpg.URLOf(dir)
	if err != nil {
		t.Fatal(err)
	}
	const file = `
topics:
  orders: {partitions: 2, retention.ms: 30d, cleanup.policy: [compact, delete], order: key}
  kept: {retentionSeconds: 0}
  bare:
queues:
  mail: &mail {preset: jobs, retryLimit: 5, leaseTime: 2m, namespace: 007, retentionGroups: [a, 1]}
  sms: {<<: *mail, deleteCompleted: FALSE}
`
	start := func(file string, args ...string) *serving {
		return launch(t, t.TempDir(), append(args, "--database-url", database, "--config", writeTemp(t, file))...)
	}
	check := func(b *serving) (log string) {
		b.awaitReady(t)
		for name, parts := range map[string][]string{
			"orders": {`"partitions":6`, `"retentionMs":2592000000`, `"order":"key"`}, "kept": {`"retentionMs":-1`}, "bare": {`"partitions":1`, `"retentionMs":604800000`},
			"mail": {`"retryLimit":5`, `"leaseTime":120`, `"ordered":false`, `"007"`, `["a","1"]`, `"fixedPartitions":false`}, "sms": {`"retryLimit":5`, `"deleteCompleted":false`},
		} {
			got, _ := s.run(0, "queue", "get", name)
			s.contains(got, parts...)
		}
		b.end(t, os.Interrupt)
		return b.Stderr.String()
	}
	first, second := start(file, "--topic=orders:6"), start(file, "--topic=orders:6")
	if log := check(first) + check(second); strings.Count(log, "created a declared") != 5 || strings.Contains(log, "differs") {
		t.Errorf("two brokers at once:\n%s", log)
	}
	s.contains(check(start(file, "--topic=orders:8")), "keeps partitions=6")
	changed := start(strings.NewReplacer("30d", "1d", "retryLimit: 5", "retryLimit: 6").Replace(file))
	changed.awaitReady(t)
	for name, want := range map[string]string{"orders": `"retentionMs":86400000`, "mail": `"retryLimit":6`} {
		poll.Until(t, "the new setting of "+name, func() bool { got, _ := s.run(0, "queue", "get", name); return strings.Contains(got, want) })
	}
	changed.end(t, os.Interrupt)

	if refused := start("", "--topic=a", "--topic=b:99999"); refused.ReadyLine() != "" || refused.Wait() != 1 {
		t.Errorf("too many partitions: %s", refused.Stderr)
	}
	s.run(3, "queue", "get", "a")
}

func TestBadDeclarationsAreUsageErrors(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	cancel() // so that an accepted file starts nothing
	for file, want := range map[string]string{
		"topic: a:x":                              "must be a number",
		"topic: a,6":                              "NAME:PARTITIONS",
		"topics: {a: {replication-factor: 1}}":    "PostgreSQL replicates",
		"topic: a:0":                              "at least 1",
		"topic: ['a:1', 'a:2']":                   "twice",
		"topics: [a, b]":                          "orders: {partitions: 6}",
		"topics: {a: 6}":                          "partitions: 6",
		"topics:\n  a:\n  a:":                     "already defined",
		"topics: {a: {retention.mss: 1}}":         "retention.mss",
		"topics: {a: {retention.ms: }}":           "is empty",
		"queues: {a: {retry_limit: 1}}":           "did you mean retryLimit",
		"queues: {a: {partitions: 1}}":            "under topics",
		"queues: {a: {preset: job}}":              "use jobs",
		"queues: {a: {retryJitter: 101}}":         "retryJitter",
		"topic: a\nqueues: {a: }":                 "also declared",
		"database-url: postgres://127.0.0.1:1/db": "with --ephemeral",
		"object-store: file:///nonexistent":       "with --ephemeral",

		"topics: {a: {retention.ms: 1d, retentionSeconds: 5}}": "one setting",
	} {
		var log strings.Builder
		code := run(ctx, []string{"serve", "--ephemeral", "--config", writeTemp(t, file)}, nil, &log, &log)
		if code != command.ExitUsage || !strings.Contains(log.String(), want) {
			t.Errorf("%q: code %d, want %q in %s", file, code, want, &log)
		}
	}
}
