package main

func init() {
	const (
		model = "./queen/internal/deliverymodel"
	)
	add := func(name, pkg, test, function, old, replacement string) {
		register(mutant{name: "job control: " + name, pkg: pkg, test: test, changes: []change{{function + ".sql", old, replacement}}})
	}
	inModel := func(name, function, old, replacement string) {
		add(name, model, "TestJobCommandsFollowTheModel", function, old, replacement)
	}
	inConsume := func(name, test, function, old, replacement string) {
		add(name, "./queen/internal/blackbox/consume", test, function, old, replacement)
	}
	inModel("a canceled job is granted", "share_apply", "IF s.skipped IS NOT NULL AND s.skipped_for = s.reset_id THEN", "IF false THEN")
	inModel("an ordered claim ignores a pause", "ordered_candidates", "WHEN b.paused_at IS NOT NULL THEN 'paused'", "")
	inModel("record locks do not count against the limit", "leases_held", "WHERE r.due_at > p_now OR", "WHERE false OR")
	inModel("a canceled job's holder is not told", "job_cancel", "IF r.holder IS NOT NULL THEN", "IF false THEN")
	inModel("a grant forgets the last error", "share_grant", ":= r.last_error;", ":= NULL;")

	const canceling, limiting = "TestCancelingAJob", "TestPausingAndLimitingAGroup"
	inConsume("a seek keeps the cancellations", canceling, "share_cancel_many", "CASE WHEN s.skipped_for = s.reset_id THEN s.skipped END", "s.skipped")
	inConsume("a canceled job's transaction commits", canceling, "transaction_acks", "results -> i ->> 'canceled' IS NOT NULL", "false")
	inConsume("a resent transaction commits", canceling, "transaction_acks", "results -> i -> 'repeated' = 'true'", "false")
	inConsume("a cancellation ends another job's delay", canceling, "cursor_skip", "SELECT true FROM retries", "SELECT NULL FROM retries")
	inConsume("a grant ignores a pause", "TestPausingAndLimiting", "share_apply", "AND NOT k.paused AND v_allowed IS DISTINCT FROM 0", "AND v_allowed IS DISTINCT FROM 0")
	inConsume("the limit forgets a partition", limiting, "leases_left", "SELECT unnest(v_busy)", "SELECT unnest(v_busy) WHERE false")
	inConsume("a late extension does not count", limiting, "leases_left", "leases_changing(p_group, v_unsure)", "'{}'")
	inConsume("a retry leaves the partition delayed", "TestJobsByID", "cursor_retry", "ELSIF c.not_before > v_now", "ELSIF false")

	const twins = "TestFastAcksClaimsAndCommitsEqual"
	add("a fast claim ignores a pause", "./store", twins, "claims_fast", "SELECT b.paused_at IS NOT NULL OR ", "SELECT ")
	add("a claim of many partitions ignores the limit", "./store", "TestClaimOfManyPartitions", "allows_fast_claims", "p_queue.max_leased = 0 AND ", "")

	inReadySet := func(name, old, replacement string) {
		const pkg = "queen/internal/schedule"
		register(mutant{name: "job control: " + name, pkg: "./" + pkg, test: "TestBacklogOfALimitedQueue", changes: []change{{pkg + "/backlog.go", old, replacement}}})
	}
	inReadySet("a limited queue fills the ready set", "n -= s.readyIn(queue)", "")
	inReadySet("a continued scan counts as complete", "if resumed || !read {", "if !read {")

	register(mutant{
		name: "job control: workers exceed the limit", pkg: "./compat/chaos", test: "TestAllFeaturesUnderFaults", workload: "job-control",
		changes: []change{{"leases_left.sql", "GREATEST(p_limit - v_leased, 0)", "p_limit"}}, says: []string{"above maxLeased"},
	})
	register(mutant{
		name: "job control: starts are not counted", pkg: "./compat/chaos", test: "TestAllFeaturesUnderFaults", workload: "tenants",
		changes: []change{{"rates_count.sql", "WHERE u.jobs > 0", "WHERE false"}}, says: []string{"above maxRate"},
	})
	add("a rate saves up an idle time", "./store", "TestNoPeriodHasMoreStarts", "rate_left", "1 + o.starts / 36::double precision", "1 + o.starts::double precision")
	add("a fast claim ignores a rate", "./store", twins, "claims_fast", " AND COALESCE(v_allowed[i] > 0, NOT has_rates(x))", "")
}
