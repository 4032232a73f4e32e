package main

func init() {
	add := func(name, test, file, old, replacement string) {
		register(mutant{name: "dedup: " + name, pkg: "./queen/internal/blackbox/write", test: test, changes: []change{{file, old, replacement}}})
	}
	const (
		writer     = "queen/internal/writer/"
		claim      = "append_claim.sql"
		duplicates = "append_duplicates.sql"
		lookup     = "dedup_lookup.sql"
		waits      = "append_waits.sql"
		finished   = "messages_finished.sql"
		everyPath  = "TestQueueScopeStoresAnIDOnce"
		refused    = "TestRefusedWritesLeaveTheirIDsFree"
		limits     = "TestQueueScopeKeepsTheLimits"
		aborts     = "TestAbortReleasesItsIDs"
		deadlock   = "TestYoungerTransactionLoses"
		groups     = "TestIDCountsUntilEveryGroup"
		mirrored   = "TestMirroredRecordsEnter"
	)
	for _, function := range []string{"append_one", "append_fast"} {
		register(mutant{name: "dedup: " + function + " skips the index", pkg: "./store", test: "TestFastAppendOfTransactionalIDs", changes: []change{
			{function + ".sql", "AND NOT (q.dedup_queue_wide", "AND NOT (false"},
		}})
	}
	add("the index is not confirmed", refused, lookup, "AND t.hashes[o.k] = p_hashes[o.i] ", "")
	add("a cut segment keeps its claims", refused, appendSQL, "IF v_claimed AND v_wide AND", "IF false AND")
	add("an expired id is not taken over", limits, claim, "WHERE n.i = n.first AND x.ctid", "WHERE false AND x.ctid")
	add("the index ignores the window", limits, lookup, "AND t.created_at >= p_now - make_interval(secs => q.dedup_window_seconds)", "")
	add("two segments store one id", "TestQueueScopeFoldsOneID", claim, "WHERE v_segment[n.i] <> v_segment[n.first]", "WHERE false")
	add("the lowest partition wins", everyPath, writer+"route.go", "len(v.identified) < 2 ||", "true ||")
	add("the index expires within the window", "TestIndexedIDsExpire", "dedup_expire.sql", "GREATEST(q.dedup_window_seconds, p_keep)", "p_keep")

	add("an open id is dropped", "TestIDCountsOnceItsTransaction", waits, "WHERE d.holder IS NOT NULL AND v_own[d.i] IS NOT TRUE", "WHERE false")
	add("an aborted id counts", aborts, "record_holder.sql", "WHEN a.first_offset <= p_offset THEN", "WHEN false THEN")
	add("an abort releases earlier commits", aborts, "record_holder.sql", "WHEN a.first_offset <= p_offset THEN", "WHEN true THEN")
	add("the fast path names no producer", aborts, "store/append_fast_columns.go", "c.producers.transactional && len(c.hashes) > 0", "false")
	add("a batch of duplicates opens the transaction", "TestFirstBatchOfOnlyDuplicates", appendSQL, "<> '' AND p_part_records[k] > 0 THEN", "<> '' THEN")
	add("no deadlock is found", deadlock, waits, "verdicts[k] := c_deadlock;", "")
	add("the loser takes its id again", deadlock, waits, "WHERE x.queue_id = p_queue AND", "WHERE false AND")
	add("a loser commits without its held records", "TestLoserOfADeadlockCanLearn", writer+"held.go", "err == nil && dropped", "err == nil || dropped")
	add("a later segment overtakes a held id", "TestHeldIDKeepsTheOrder", writer+"held.go", "e.next.behindHeld = true", "")
	add("a timer overtakes a claimed one", "TestTimerDoesNotOvertake", "timers_fire.sql", "CONTINUE WHEN p_partition[s] = v_left;", "")
	add("a timer overtakes a held one", "TestSQLAndTimersWait", "timers_fire.sql", "v_locked := array_remove(v_locked, p_partition[s]);", "")
	add("a flush changes after a lost response", "TestLateAttemptCannotRepeat", writer+"held.go", "return !f.unknown || !released", "return !f.unknown || released")

	add("one group frees the id", groups, finished, "WHEN NOT u.finished THEN false", "WHEN u.finished THEN true")
	add("an id is free without a group", groups, finished, "< p_log_start);", ">= 0);")
	add("the lowest original decides", groups, duplicates, "THEN -f.off WHEN", "THEN f.off WHEN")
	add("a purged job keeps its id", "TestIDOfAJobThatNoGroup", finished, "< p_log_start);", "< 0);")

	add("each original takes a read", "TestALargeResend", writer+"originals.go", "setNext(ids)", "setNext(ids[:1])\nbreak")

	add("old copies enter the window", mirrored, "queen/internal/segment/import_ids.go", "timestamp < 0 ||", "true ||")
	add("a stale broker imports no ids", mirrored, "mirror_import.sql", "THEN c_changed", "THEN c_stored")
	add("copies miss the index", mirrored, "mirror_import.sql", "IF k.dedup_queue_wide THEN", "IF false THEN")
}
