//go:build release

package main

import (
	"os"
	"testing"
)

func TestTopicAndFileCommands(t *testing.T) {
	t.Parallel()
	b := serve(t, openTempDir(t), "--config", writeTemp(t, "kafka-max-partitions: 1500\n"))
	defer b.end(t, os.Interrupt)
	ready := readyPattern.FindStringSubmatch(b.ready)
	for name, test := range map[string]func(cliSession){
		"topics": cliSession.topics, "offsets": cliSession.offsets, "output": cliSession.output, "follow": cliSession.follow,
		"purge": cliSession.purge, "pages": cliSession.pages, "files": cliSession.files, "rerun": cliSession.rerun,
		"csv": cliSession.csv, "last messages": cliSession.lastMessages, "hints": cliSession.hints,
		"lookup then push": cliSession.lookupThenPush, "replay in a compacted topic": cliSession.replayInACompactedTopic, "tables": cliSession.tables,
		"jobs": cliSession.jobs, "replay all": cliSession.replayAll, "replay to a group, then purge": cliSession.replayThenPurge,
		"dedup options": cliSession.dedupOptions, "push without order": cliSession.pushWithoutOrder, "job results": cliSession.jobResults,
		"find in a transaction": cliSession.findInTransaction, "find in one partition": cliSession.findInOnePartition,
	} {
		t.Run(name, func(t *testing.T) { test(cliSession{t, ready[1], ready[2]}) })
	}
}
