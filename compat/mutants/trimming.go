package main

// Mutants of the deletion of finished jobs behind unfinished ones.
func init() {
	add := func(name, file, old, replacement string) {
		register(mutant{
			name: "trimming: " + name, pkg: "./queen/internal/blackbox/consume", test: "TestFinishedJobsAreDeletedBehindUnfinishedOnes",
			changes: []change{{file, old, replacement}},
		})
	}
	add("a running job is deleted", "trimmable_offsets.sql", "r.last_offset >= GREATEST(p_from, c.lowest)", "false")
	add("an abort marker is deleted", "trimmable_offsets.sql", "a.marker_offset >= p_from", "false")
	add("the broker decides", "segments_trim.sql", "ELSIF NOT v_removed <@", "ELSIF false AND v_removed <@")
	add("a copy loses a later letter", "queen/internal/maintenance/trim_copies.go", "kept = append(kept, letters...)", "kept = append(kept[:0], letters...)")
}
