package main

// Mutants of the rules for unfinished jobs and protocols, and of the cost beside an open transaction.
func init() {
	const consume, model = "./queen/internal/blackbox/consume", "./queen/internal/deliverymodel"
	add := func(name, pkg, test, file, old, replacement string) {
		register(mutant{name: "unfinished: " + name, pkg: pkg, test: test, changes: []change{{file, old, replacement}}})
	}
	const meaning, protocol = "TestOneMeaningOfUnfinished", "TestOnlyConsumingSets"
	add("a deleted job frees its id", consume, meaning, "messages_finished.sql", "WHEN u.off < g.lowest THEN", "WHEN u.off < GREATEST(g.lowest, p_log_start) THEN")
	add("an earlier replay frees its id", consume, meaning, "append_duplicates.sql", "IF EXISTS (SELECT FROM unnest(v_latest)", "IF false AND EXISTS (SELECT FROM unnest(v_latest)")
	add("a replay doubles an id", model, "TestIDsFollowTheModel/jobs", "replay_conflicts.sql", "ORDER BY c.id;", "ORDER BY c.id LIMIT 0;")
	add("a replay checks without locks", consume, meaning, "dead_letters_replay.sql", "IF p_hashes IS NOT NULL", "IF false")
	add("a purged job's delay stays", consume, meaning, "store/schema/0062_held_jobs.sql", "x.not_before > now()", "false")
	add("a cancel has no outcome", model, "TestJobCommandsFollow", "job_cancel.sql", "IF r.was IN (", "IF false AND r.was IN (")
	add("a job is searched before the outbox", consume, meaning, "queen/internal/outbox/lookup.go", "ErrNotFound) {\n\t\t\treturn nil", "ErrNotFound) || err == nil {\n\t\t\treturn nil")
	add("a mirror's ids count as indexed", "./queen/internal/blackbox/write", "TestMirroredRecordIsFound", "ids_indexed_from.sql", "GREATEST(p_txns_start,", "LEAST(p_txns_start,")
	add("a seek makes an HTTP group", consume, protocol, "subscriptions_add.sql", "THEN 'http' ELSE 'none' END", "THEN 'http' ELSE 'http' END")
	add("a Kafka group holds ids", consume, protocol, "group_positions.sql", " AND x.protocol <> 'kafka'", "")
	add("a pause changes the version", "./store", "TestScanFindsWorkBehind", "basis_version.sql", "COALESCE(b.version, b.xmin)", "b.xmin")
	add("every group gets a checkpoint", consume, "TestLargeQueueKeepsItsState", "queen/internal/delivery/scanner.go", `if key.partition == "" {`, "if true {")
	add("a scan reads the dead rows", "./store", "TestScanCostsTheSame", "checkpoint_dead_rows_max.sql", "SELECT 200", "SELECT 2000000")
	add("a limit reads the dead rows", "./store", "TestLimitedJobsCost", "acquired_ranges.sql", "SELECT s.start_offset FROM", "SELECT 0 FROM")
	add("a pop reads a whole scan", "./queen/internal/schedule", "TestPopLeavesALongScan", "queen/internal/schedule/pop.go", "overdue := p.paged", "overdue := false && p.paged")
}
