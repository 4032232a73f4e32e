package main

func init() {
	const (
		schema  = "store/schema/0013_outbox.sql"
		queries = "store/query/append.sql"
		service = "./queen/internal/blackbox/write"
	)
	add := func(name, pkg, test, file, from, to string) {
		register(mutant{name: "outbox: " + name, pkg: pkg, test: test, changes: []change{{file, from, to}}})
	}
	add("a late commit is skipped", "./store", "TestOutboxCursorSkipsNoRow", queries, "x <> ALL (running)", "false")
	add("the cursor outlives a restore", "./store", "TestOutboxCursorSkipsNoRow", "store/outbox_read.go", "c.from > 0 && c.epoch != epoch", "false")
	add("each poll scans dead rows", "./store", "TestOutboxPollDoesNotReadDeletedRows", queries, "xact >= @xmax::bigint", "xact >= 0 * @xmax::bigint")
	add("every role may push", "./store", "TestPushAsAnApplicationRole", schema, "FROM PUBLIC;", "FROM pg_monitor;")
	add("deleted rows are appended", service, "TestALateOrLostCallPublishesOnce",
		"outbox_claim.sql", "v_locked < cardinality(p_rows)", "false")
	add("new rows are deleted with a duplicate", service, "TestPublishing/duplicates", queries, " AND r.position = ANY (a.dup_index)", "")
	add("push ignores the queue's size limit", service, "TestSQLRejectsWhatABrokerRejects", "store/schema/0110_fallback_ids.sql", "v_size > v_rules.bytes_max", "false")
	add("a retry changes the partition", service, "TestPublishing/locked", "queen/internal/outbox/route.go", "r.Count > 0", "false")
}
