package main

func init() {
	add := func(name, test, file, old, replacement string) {
		register(mutant{
			name: "unchanged offsets: " + name, pkg: "./queen/internal/blackbox/consume", test: "TestUnchangedOffsets" + test,
			changes: []change{{file, old, replacement}},
		})
	}
	const unchanged, order = "cursor_unchanged.sql", "queen/internal/groups/offsets_write_order.go"
	add("metadata is ignored", "AreTold", unchanged, " AND c.metadata = p_metadata", "")
	add("a former coordinator repeats them", "AreRefused", "offsets_commit.sql", " AND stored <> c_fenced", "")
	add("a lost commit wins", "Defeat", order, "unsettled := o.unknown[w.fence.Slot]", "unsettled := int64(0)")
	add("a write in flight wins", "Defeat", order, "other.touches(partitions)", "false")
	add("a pending offset wins", "Defeat", unchanged, "o.partition_id = c.partition_id", "false")
	add("they are written", "OfALarge", unchanged, "c.commit_set = p_commit_set", "false")
	add("expiry overtakes their commit", "DoNotExpire", "cursors_expire.sql", "pg_advisory_xact_lock(", "pg_advisory_xact_lock_shared(")
	add("they expire", "Count", "last_commit.sql", "p_commit_set IS NULL", "true")
}
