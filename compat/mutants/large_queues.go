package main

func init() {
	add := func(name, pkg, test, file, old, replacement string) {
		register(mutant{name: "large queues: " + name, pkg: pkg, test: test, changes: []change{{file, old, replacement}}})
	}
	const (
		consume = "./queen/internal/blackbox/consume"
		advance = "blocks_advance.sql"
		idle    = "partition_idle.sql"
		remove  = "partitions_delete_idle.sql"
		visits  = "TestBlocksAreVisitedOnlyWhenWorkIsDue"
		holds   = "TestOnlyAPartitionThatHoldsNothingIsDeleted"
	)
	add("a write makes no block due", consume, visits, advance, "FROM unnest(v_written) u(id)", "FROM unnest(v_written) u(id) WHERE false")
	add("a new option skips old blocks", consume, visits, advance, "n WHERE k.basis <> v_basis", "n WHERE false")
	add("no block is checked again", consume, "TestRecheckFindsAChange", advance, "v_recheck := k.recheck_block;", "")
	add("a visit clears a later mark", consume, "TestChangeDuringAVisit", "store/query/blocks.sql", "t.version <> @version", "t.version < @version")
	add("a changed block waits for rechecks", consume, "TestChangedBlockOvertakes", "store/query/blocks.sql", " AND x.changes > 0", "")
	add("a pop leaves the counts as they were", consume, "TestStoredCountsEqual", "queen/internal/maintenance/blocks.go", "touched[queue] != nil", "false")

	add("a partition is deleted within the dedup window", consume, holds, idle, "q.idle, q.dedup_window_seconds,", "q.idle,")
	add("a leased partition is deleted", consume, holds, idle, "x.committed_at, x.lease_until,", "x.committed_at,")
	add("the deletion trusts the broker", consume, "TestDeletionSkipsAPartition", remove,
		"CROSS JOIN LATERAL partition_idle(u.id, p_keep_seconds) i", "CROSS JOIN (SELECT now() AS idle_at) i")
	add("the deletion ignores a seek", consume, "TestDeletionSkipsAPartition", remove, "IF NOT pg_try_advisory_xact_lock(", "IF false AND pg_try_advisory_xact_lock(")
	add("a returning name repeats its offsets", consume, "TestReturningNameStarts", remove, "max(g.start_offset) INTO", "0 INTO")
	add("the console pages by number", "./queen/internal/console", "TestPagesSkipDeleted", "queen/admin/purge.go", "if q.FreeNumbers == 0 {", "if true {")
	add("consume misses a number that is used again", "./cmd/queen", "TestQueueThatDeletesIdle", "cmd/queen/internal/cli/consume.go",
		"r.listed, r.cursors = 0, ", "r.cursors = ")

	add("a claim of many partitions ignores the batch size", "./store", "TestClaimOfManyPartitions", "claim_plain.sql",
		"LEAST(r.due, p_batch - r.offsets_before)", "r.due")
	add("a lease of many partitions ignores the batch size", consume, "TestOneCallLeasesMany", "queen/internal/share/many.go",
		"left.Records-own.Records", "left.Records")
	add("no hint is sent", consume, "TestWaitingFetchLearns", "queen/internal/reader/notify.go", "range payloads {", "range payloads[:0] {")
	add("a slow commit expects no batches", "./queen/internal/blackbox/write", "TestASlowCommitExpects", "queen/internal/writer/send.go", "w.expectRefill(f, took, callBytes)", "")
	add("an idle share fetch reads all states", consume, "TestIdleShareFetch", "queen/internal/share/fetch.go", "maxAge > pollEvery &&", "false &&")
	add("a stopping broker drops its hints", consume, "TestWritesAreHintedAroundAShutdown", "queen/internal/reader/notify.go", "stopping = true", "return")
	add("a draining broker relies on hints", consume, "TestWritesAreHintedAroundAShutdown", "queen/internal/reader/poller.go", " && !rd.brokers.Draining()", "")
	add("an uncached marker sends no hint", "./queen/internal/blackbox/write", "TestAMarkerIsHinted", "queen/invalidate.go", "e.hints.Written(queue, partition)", "")
	add("a hint polls every partition", consume, "TestHintsMakeABrokerPollOnly", "queen/internal/reader/watch.go", "len(partitions) == 0", "true")
	add("a lookup hides a write from the poll", consume, "TestAWriteWhoseHintIsLost", "queen/internal/reader/poller.go", "pollStateOf(p).announced.Load() ==", "before.Next ==")
	add("a fetch reads its whole session", "./kafkawire", "TestWaitingFetchReadsOnly", "kafkawire/internal/fetchsession/plan.go", "if all {", "if all || waits {")
	add("a session misses a new log start", "./kafkawire", "TestReadingOnlyChanges", "queen/invalidate.go", "e.blocks.Touch(p)\n\te.waiters.Mark(p.ID)", "e.blocks.Touch(p)")
}
