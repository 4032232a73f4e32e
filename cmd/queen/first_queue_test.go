//go:build release

package main

import (
	"regexp"
	"strings"
	"testing"
)

func newSession(t *testing.T) cliSession {
	t.Helper()
	ready := readyPattern.FindStringSubmatch(serve(t, openTempDir(t)).ready)
	return cliSession{t, ready[1], ready[2]}
}

func TestWorkersHintConvertsOnlyItsGroup(t *testing.T) {
	t.Parallel()
	s := newSession(t)
	work := func() string {
		s.ok("push q"+strings.Repeat(" 1", 100), "queued")
		_, _, log := runQueen("work", "q", "--url", s.http, "--concurrency=8", "--idle-timeout=100ms", "--", "true")
		return log
	}
	hint := regexp.MustCompile(`only one job runs at a time.*run: queen (.*?)"`).FindStringSubmatch(work())
	if hint == nil {
		t.Fatal("no hint")
	}
	s.ok("pop q -g other", "messages")
	s.ok(hint[1], `"groups":\[{"consumerGroup":"__QUEUE_MODE__","result":"converted"}\]`)
	if log := work(); log != "" {
		t.Errorf("after the conversion: %s", log)
	}
}
