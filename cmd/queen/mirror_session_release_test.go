//go:build release

package main

import (
	"testing"
)

func TestMirror(t *testing.T) {
	t.Parallel()
	runMirrorSessions(t, map[string]func(mirrorSession){
		"copy": mirrorSession.copy, "follow": mirrorSession.follow, "resume": mirrorSession.resume, "two mirrors": mirrorSession.twoMirrors,
		"promote": mirrorSession.promote, "conflicts": mirrorSession.conflicts, "tombstones": mirrorSession.tombstones,
		"verify": mirrorSession.verify, "mistakes": mirrorSession.mistakes, "unread": mirrorSession.unread,
		"pending offsets": mirrorSession.pendingOffsets, "late topic": mirrorSession.lateTopic, "old offsets": mirrorSession.oldOffsets,
		"slow mirror": mirrorSession.slowMirror, "recreated between runs": mirrorSession.recreatedBetweenRuns,
		"recreated during a run": mirrorSession.recreatedDuringARun, "recreated during a promotion": mirrorSession.recreatedDuringAPromotion,
		"compacted tail": mirrorSession.compactedTail, "leaderless groups": mirrorSession.leaderlessGroups, "unlisted groups": mirrorSession.unlistedGroups,
		"topics in turn": mirrorSession.topicsInTurn, "used group": mirrorSession.usedGroup, "other configs": mirrorSession.otherConfigs,
		"missing requests": mirrorSession.missingRequests, "partial imports": mirrorSession.partialImports,
		"empty batches": mirrorSession.emptyBatches, "formerly compacted": mirrorSession.formerlyCompacted,
		"recreated after a promotion": mirrorSession.recreatedAfterAPromotion, "foreign groups": mirrorSession.foreignGroups,
		"without share groups": mirrorSession.withoutShareGroups, "replication factor": mirrorSession.replicationFactor,
		"used in another topic": mirrorSession.usedInAnotherTopic, "leaderless advice": mirrorSession.leaderlessAdvice,
	})
}
