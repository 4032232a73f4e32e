package main

func init() {
	const schema, probes = "store/schema/0080_receipts.sql", "store/schema/0085_receipt_probes.sql"
	underLoad := func(name, says, file, from, to string) {
		register(mutant{
			name: "receipts: " + name, pkg: "./compat/chaos", test: underFaults, workload: "complete",
			says: []string{says}, changes: []change{{file, from, to}},
		})
	}
	underLoad("a second attempt commits", "has counted 2 times", schema, "FROM unnest(p_receipts) r;", "FROM unnest(p_receipts) r ON CONFLICT DO NOTHING;")
	underLoad("an open attempt counts as committed", "has counted 0 times", schema, "RETURN 'open';", "RETURN 'taken';")

	add := func(name, pkg, test, file, from, to string) {
		register(mutant{name: "receipts: " + name, pkg: pkg, test: test, changes: []change{{file, from, to}}})
	}
	const (
		propose    = "store/schema/0083_ordered_replays.sql"
		engine     = "./queen/internal/blackbox/consume"
		completing = "TestCompletingAJobInSQL"
		operations = "TestOperationsOnJobsThatCompleteInSQL"
		model      = "TestCompletionsFollowTheModel"
	)
	add("an attempt commits beside an open one", engine, completing, schema, "RETURN 'open';", "RETURN 'stored';")
	add("a partly completed batch is acknowledged", engine, completing, probes, " AND cardinality(k.receipts) = 1 THEN", " THEN")
	add("a transaction's own receipt counts", engine, completing, probes, "IF v_found = 'own' THEN", "IF false THEN")
	add("a table lock outlasts the read", engine, completing, propose, "RAISE SQLSTATE 'QJ000';", "")
	add("an id stays taken", engine, completing, "messages_finished.sql", "WHEN v_receipts AND", "WHEN false AND")
	add("a late ack settles another copy", engine, completing, "receipts_complete.sql", "WHERE e.holder IS NOT NULL", "WHERE false")
	add("the sweep misses a late commit", engine, completing, "store/receipts.go", `{"running", after.Running}`, `{"running", after.Running[:0]}`)
	add("a dead letter stays", engine, completing, "receipts_complete.sql", "IF v_letters <> '{}' THEN", "IF false THEN")
	add("an old snapshot is accepted", engine, operations, probes, "IF clock_timestamp() - v_as_of > c_age_max THEN", "IF false THEN")
	add("a receipt is deleted early", engine, operations, "receipts_purge.sql", "interval '15 minutes'", "interval '10 minutes'")
	add("a seek to the same offset keeps receipts", engine, operations, "group_seek.sql", "WHERE c.partition_id = ANY (stored) AND", "WHERE false AND")
	add("a seek voids the receipts below it", engine, operations, "store/schema/0103_job_results.sql", "VALUES (p_partition, p_group, p_from, v_generation);", "VALUES (p_partition, p_group, 0, v_generation) ON CONFLICT DO NOTHING;")
	add("a conversion voids receipts", engine, operations, schema,
		"AND NOT EXISTS (SELECT FROM share_progress s WHERE s.partition_id = OLD.partition_id AND s.group_name = OLD.group_name)", "")
	add("a new group inherits a late receipt", engine, operations, "store/schema/0090_group_history.sql", "LIKE 'queen/%'", "= ''")
	add("an ack needs no receipt", engine, operations, "acks_apply.sql", "IF p_acks @? '$[*].receipts' THEN", "IF false THEN")
	add("a deleted group's dead letter stays", engine, operations, "receipts_settle.sql", "AND l.replay IS NULL LIMIT 1) THEN true", "AND l.replay IS NULL LIMIT 1) THEN NOT d.group_deleted")
	add("another lease completes a job", "./queen/internal/deliverymodel", model, propose, " AND x.member = p_lease::text", "")
	add("an acknowledged job is completed", "./queen/internal/deliverymodel", model, propose, " AND r.record_offset <> ALL (c.acked)", "")
	add("the commit stays asynchronous", "./queen", "TestCompleteMakesItsCommitDurable", probes, "IN ('off', 'local')", "= ''")
	add("the prefix is ignored", "./store", "TestGrantComplete", propose, "'complete the jobs of', v_queue);", "'complete the jobs of', v_queue) WHERE false;")
	add("the worker loses the lease of a completed job", "./queen/client", "TestHandlerGoesOnAfterItsCommit", "queen/client/worker_lease.go", "range got.Completed", "range got.Completed[:0]")
}
