package main

func init() {
	add := func(name, pkg, test, file, old, replacement string) {
		register(mutant{name: "fast paths: " + name, pkg: pkg, test: test, changes: []change{{file, old, replacement}}})
	}
	// sql returns a function that adds a mutant of a SQL function, for a test of package store.
	sql := func(function, test string) func(name, old, replacement string) {
		return func(name, old, replacement string) {
			add(function+" "+name, "./store", test, function+".sql", old, replacement)
		}
	}
	many := sql("append_fast", "TestFastAppend")
	many("ignores a skipped lock", "p_partition[i] = ANY (v_locked) AND ", "")
	many("trusts the end offset", "COALESCE(t.end_offset + 1, 0) = p_base[i]", "true")
	many("ignores the dedup window", "q.dedup_window_seconds = p_window[i]", "true")
	many("ignores the sequence", "IS DISTINCT FROM p_first_seqs[p_batches_at[k] + 1]", "IS NULL")
	many("ignores the transaction", "a.ctid IS NULL AND p_pid_txn[k] <> ''", "false")
	many("opens no transaction", "NULLIF(p_opens[i], -1)", "NULL")
	shifts := sql("append_shifts", "TestFastAppendOfTransactionalIDs")
	shifts("passes an earlier attempt", "x.id_hi = p_id_hi[i] AND x.id_lo = p_id_lo[i] OR ", "")
	shifts("passes a duplicate", "OR x.hashes &&", "OR false AND x.hashes &&")
	one := sql("append_one", "TestFastAppend")
	one("trusts the end offset", "v_next = p_base", "true")
	one("keeps six batches", "cardinality(p_first_seqs) - 4", "cardinality(p_first_seqs) - 5")
	const identity = "TestFastAppendSkipsAPartitionOfAnother"
	sql("append_one", identity)("ignores the topic", "q.topic_id = p_topic AND ", "")
	sql("append_one", identity)("ignores the partition's name", " AND v_name = p_name", "")
	sql("append_fast", identity)("ignores the topic", "q.topic_id = p_topic[i] AND ", "")
	sql("append_fast", identity)("ignores the partition's name", " AND p.name = p_name[i]", "")
	sql("producer_key", "TestProducerRowChanges")("changes with each append", "p_end | 31", "p_end")
	markers := sql("txn_end_markers", "TestTransactionsEndTogether")
	markers("leaves an ended transaction open", " AND x.first_offset <> ALL (e.closed)", "")
	markers("records only the first abort", "e.aborted[cardinality(e.aborted)]", "e.aborted[1]")

	const delivery = "TestFastAcksClaimsAndCommits"
	acks := sql("acks_fast", delivery)
	acks("ignores the lease", "x.lease_id = p_lease[i] AND ", "")
	acks("skips messages", " AND x.next_offset = p_first[i]", "")
	acks("keeps the expired leases", "WHERE o > p_last[i]", "")
	claims := sql("claims_fast", delivery)
	claims("forgets earlier deliveries", " AND x.next_offset > ALL (x.delivered_to)", "")
	claims("passes the last stable offset", "COALESCE(x.open_from, x.end_offset + 1)", "x.end_offset + 1")
	claims("ignores an undo", "(SELECT true FROM leases l WHERE l.id = p_lease[i]) IS NULL", "true")
	commits := sql("offsets_commit_fast", delivery)
	sql("offsets_commit_fast", "TestFastCommitSkipsAFormerCoordinator")("ignores the slot's epoch", " AND s.epoch = p_slot_epoch[n]", "")
	commits("ignores a reset", "k.id = left(", "false AND k.id = left(")

	for _, function := range []string{"acks_fast", "claims_fast", "offsets_commit_fast", "cursor_unchanged"} {
		sql(function, "TestCursorsCostTheSame")("reads a cursor's oldest version first", "x.partition_id DESC", "x.partition_id")
	}
	add("retention follows a busy queue", "./queen/internal/blackbox/storage", "TestRetentionDoesNotFollow", "queen/internal/maintenance/expire.go", "many := false", "many := true")

	const unordered = "TestFastUnordered"
	sql("share_finish", unordered)("ignores the lease", " AND r.member = p_lease[i]::text", "")
	locks := func(name, file, old, replacement string) {
		add("record locks: "+name, "./queen/internal/blackbox/consume", "TestFastRecordLocksEqual", file, old, replacement)
	}
	const fastLocks, plan = "share_apply_fast.sql", "queen/internal/share/plan.go"
	locks("ignores the member", fastLocks, " AND x.member = p_ack_member[j]", "")
	locks("ignores the lock limit", fastLocks, "s.next_offset <= p_locks_max[i]", "s.next_offset >= 0")
	locks("ignores a pause", fastLocks, "NOT q.paused AND ", "")
	locks("ignores the lease limit", fastLocks, "q.max_leased = 0 AND ", "")
	locks("ignores a reset", fastLocks, " AND p_reset[i] IN (c_nil, s.reset_id)", "")
	locks("grants a canceled job", fastLocks, " AND s.skipped IS NULL", "")
	for name, change := range map[string][2]string{
		"ignores the member":           {" AND x.member = p_ack_member[j]", ""},
		"ignores the first offset":     {" AND x.first_offset = p_ack_first[j]", ""},
		"ignores cumulative acks":      {" AND NOT v_cumulative", ""},
		"ignores the lock limit":       {"s.next_offset <= p_locks_max", "s.next_offset >= 0"},
		"ignores a pause":              {"NOT v_paused AND ", ""},
		"ignores the lease limit":      {"v_unlimited AND ", ""},
		"ignores the database epoch":   {"v_epoch = p_epoch AND ", ""},
		"ignores a reset":              {" AND p_reset = s.reset_id", ""},
		"grants a canceled job":        {"s.skipped IS NULL AND ", ""},
		"ignores the log start":        {" AND s.start_offset >= v_log_start", ""},
		"ignores keys":                 {"s.next_offset > 1) THEN", "s.next_offset > 100) THEN"},
		"wakes no key":                 {"s.awaited_keys IS NOT NULL OR ", ""},
		"is applied after its retry":   {"IF NOT FOUND THEN", "IF false THEN"},
		"forgets the time of an ack":   {"s.acked_at := v_now;", ""},
		"forgets the other ranges":     {"IF v_kept = 0 THEN", "IF true THEN"},
		"forgets when a new lock ends": {"1 .. cardinality(v_last)", "1 .. 0"},
	} {
		locks("a single call "+name, "share_apply_one.sql", change[0], change[1])
	}
	add("record locks: a shared call leaves a replay pending", "./queen/internal/blackbox/consume", "TestFastRecordLocksLeave", fastLocks, " AND x.dead_segment IS NULL", "")
	locks("grants a last attempt", plan, "case w.DeliveriesMax == 1:", "case false:")
	add("record locks: an ack needs a commit of its own", "./queen/internal/blackbox/consume", "TestPopCarriesTheAck", "queen/internal/share/commit.go",
		"if a.sent || a.p.group != g {", "if a.sent || true {")
	add("record locks: all pops try the same partitions", "./queen/internal/schedule", "TestConcurrentPopsShare", "queen/internal/schedule/pop.go", "overlapMax = 8", "overlapMax = 256")

	add("one request fails the shared call", "./queen/internal/blackbox/consume", "TestOneWorkersFault", "queen/internal/dbcall/errors.go",
		"if IsAway(err) {\n\t\treturn err", "if true {\n\t\treturn err")
	add("a pop waits with its acks", "./queen/internal/blackbox/consume", "TestAPopCommitsItsAcks", "queen/internal/schedule/pop.go", "case f.AckPending:", "case false:")
	add("acks are not retried", "./queen/internal/blackbox/consume", "TestAPopWithAcksSurvives", "queen/internal/delivery/fast_path.go", "claims, claimErr = nil, err", "claims, acks, claimErr = nil, nil, err")
	add("a pop's acks are not authorized", "./queen/internal/httpapi", "TestAPopsAcksNeed", "queen/internal/httpapi/guard_consume.go",
		"true\n\tresults = callAllowed(acks, cursorOf,\n\t\tfunc(c groupPartition) error { return g.requireCursor(ctx, c) },",
		"true\n\tresults = callAllowed(acks, cursorOf,\n\t\tfunc(c groupPartition) error { return nil },")
	add("a skipped flush waits on its flusher", "./queen/internal/blackbox/write", "TestLockedPartitionsDoNot", "queen/internal/writer/fast_path.go", "bundle[0].lane != laneSkipped", "true")
	add("barriers are all queued at once", "./queen/internal/blackbox/write", "TestWaitingForABarrier", "queen/internal/writer/barrier.go",
		"i++ {\n\t\theld, err = w.takeBarriers(ctx, held, parts[i:i+1])", "i += len(parts) {\n\t\theld, err = w.takeBarriers(ctx, held, parts)")
	add("waiting pops may hold the whole budget", "./queen/internal/httpapi", "TestWaitingPopsLeave", "queen/internal/httpapi/pop.go", "waitingShare = 4", "waitingShare = 1")
	add("requests wait for a hung call", "./queen/internal/groupcommit", "TestAHungCall", "queen/internal/groupcommit/queue.go", "wait := q.waitMax", "wait := time.Hour")
}
