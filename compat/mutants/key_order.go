package main

func init() {
	add := func(name, pkg, test, file, old, replacement string) {
		register(mutant{name: "key order: " + name, pkg: pkg, test: test, changes: []change{{file, old, replacement}}})
	}
	inModel := func(name, variant, function, old, replacement string) {
		add(name, "./queen/internal/deliverymodel", "TestKeysAndHoldsFollowTheModel$/^"+variant, function+".sql", old, replacement)
	}
	inModel("a batch repeats a key", "share", "keys_blocked", "n.place > 1", "false")
	inModel("a record overtakes a delayed or held one", "unordered", "keys_blocked", "OR (SELECT true FROM key_first(s, n.key))", "")
	inModel("a cancellation wakes nothing", "unordered", "share_retries_delete", "IF v_keys IS NOT NULL", "IF false")
	inModel("a held job is woken", "unordered", "key_first", " AND NOT r.held", "")
	inModel("an ordered partition continues", "ordered", "cursor_failures_save", "<> '{}' THEN 'infinity' ELSE", "<> '{}' THEN NULL ELSE")

	converting := func(name, function, old, replacement string) {
		add("a conversion "+name, "./queen/internal/blackbox/consume", "TestConvertingAGroup", function+".sql", old, replacement)
	}
	converting("forgets acks out of order", "cursors_to_locks", "EXCEPT SELECT unnest(c.acked)", "")
	converting("ends delays", "cursors_to_locks", "n.until,", "NULL::timestamptz,")
	converting("ends leases", "conversion_refusal", "c.lease_until > clock_timestamp()", "false")
	converting("ends late acks", "conversion_refusal", "c.late_offsets <> '{}'", "false")
	converting("ends late acks without a delay", "conversion_refusal", "c.late_offsets <> '{}'", "c.late_offsets <> '{}' AND c.not_before > now()")
	converting("overlooks a failure far ahead", "conversion_refusal", "AND c.failing > 0)", "AND false)")
	converting("has no limit", "conversion_refusal", "count(*) > p_begun", "false")
	converting("adds a delivery", "cursors_exhaust", "v_acks IS NOT NULL", "false")
	converting("forgets replays", "group_convert", "unnest(v_replayed) r", "unnest(v_replayed) r WHERE false")
	converting("forgets outcomes", "group_convert", "unnest(v_outcomes) o", "unnest(v_outcomes) o WHERE false")
	add("converted jobs of a key run at once", "./queen/internal/deliverymodel", "TestConversionsFollowTheModel", "retries_rekey.sql", "> 1 AS behind", "< 1 AS behind")

	const consume, cases = "./queen/internal/blackbox/consume", "TestOrderByKey$/"
	add("a replay runs beside its key", consume, cases+"replay", "share_apply.sql", "IF s.replayed AND s.due_at", "IF false AND s.due_at")
	add("compacted records are woken one by one", consume, cases+"compaction", "share_holes_drop.sql", "LIMIT c_rows_max", "LIMIT 0")
	add("an ack of a part completes nothing", consume, cases+"scattered", "share_finish_scattered.sql", "HAVING count", "HAVING true OR count")
	add("a seek deletes a backlog at once", consume, cases+"large", "keys_backlog_drop.sql", "p.retries > c_many", "false")
	add("a held job is taken for compacted", consume, cases+"compaction", "queen/internal/jobs/removed.go", "len(found) > 0", "len(found) > 1")
	add("the fast path ignores keys", consume, "TestFastRecordLocksEqualTheGeneralOnes$/by_key", "share_apply_fast.sql", "IF p_keys_at IS NOT NULL THEN", "IF false THEN")
}
