package main

// Mutants of the rules for jobs that retention or a purge deletes, for holds, and for a conversion's pause.
func init() {
	const consume, model = "./queen/internal/blackbox/consume", "./queen/internal/deliverymodel"
	add := func(name, pkg, test, file, old, replacement string) {
		register(mutant{name: "deleted jobs: " + name, pkg: pkg, test: test, changes: []change{{file, old, replacement}}})
	}
	const keys = "TestKeysAndHoldsFollowTheModel"
	add("a queue does not wait for the default group", model, "TestWorkersFollowTheModel", "queue_workers.sql", "ARRAY[chr(1)]", "'{}'")
	add("a held job leaves no letter", model, keys, "holds_expire.sql", "dead_letters_add(v_letters)", "dead_letters_add('[]')")
	add("a removed job is completed", model, keys, "removal_record.sql", "HAVING p_start > p.txns_start", "HAVING false")
	add("a cancel takes a job that was postponed again", consume, "TestBulkActions", "still_selected.sql", "j.until <= k.until[i]", "true")
	add("a repeated step changes its count", consume, "TestBulkActions", "jobs_change.sql", "IF v_changed IS NOT NULL", "IF false")
	add("a conversion ends every pause", model, "TestConversionsFollow", "group_pause.sql", "THEN clock_timestamp() END", "THEN COALESCE(b.paused_at, clock_timestamp()) END")
}
