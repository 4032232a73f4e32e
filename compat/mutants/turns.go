package main

// Mutants of the order in which pops serve partitions.
func init() {
	const delivery, schedule, consume = "queen/internal/delivery/", "queen/internal/schedule", "./queen/internal/blackbox/consume"
	add := func(name, pkg, test, file, old, replacement string) {
		register(mutant{name: "turns: " + name, pkg: pkg, test: test, changes: []change{{file, old, replacement}}})
	}
	inScheduler := func(name, file, old, replacement string) {
		add(name, "./"+schedule, "TestPartitionWithWorkIsServed", schedule+"/"+file, old, replacement)
	}
	inScheduler("a lease keeps its turn", "entry.go", "e.turn, e.deadline, e.seenAt = 0, ", "e.deadline, e.seenAt = ")
	inScheduler("an untried partition loses its turn", "attempt.go", "s.enqueue(c.entry, math.MaxInt)", "c.turn = 0\ns.enqueue(c.entry, math.MaxInt)")
	add("a stale refusal keeps its turn", "./"+schedule, "TestPartitionThatIsWrittenDuring", schedule+"/attempt.go", "a.pop.set.requeue(e)", "_ = e")
	add("a claim chooses by id", "./queen/internal/deliverymodel", "TestBrokersFollowTheModelInEachVariant/turns", "claim_each.sql", "c ORDER BY c.i\n", "c ORDER BY c.id\n")
	add("a fast claim chooses by id", "./store", "TestClaimServesItsCandidates", "claim_plain.sql", "so_far AS (ORDER BY c.i)", "so_far AS (ORDER BY c.id)")
	add("a lease lists its partitions in turn order", "./store", "TestClaimServesItsCandidates", "claim.sql", "cardinality(v_given) > 1", "false")
	add("cursors are created in turn order", "./store", "TestClaimInTurnOrderCreates", "claim_each.sql",
		"IF p_partitions <> ARRAY(", "IF false AND p_partitions <> ARRAY(")
	add("a new set starts with the first partition", consume, "TestTurnsSurviveTheLoss", delivery+"scan_page.go", "if page.first &&", "if false &&")
	add("finished partitions are claimed one by one", consume, "TestOrdersFinishedElsewhere", schedule+"/check.go", "if c.running ||", "if true ||")
	add("a busy worker causes no scan", consume, "TestWorkerThatCarriesAcks", schedule+"/backlog.go", "s.servedAt.After(scans.PagedAt) || ", "")
}
