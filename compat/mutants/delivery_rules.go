package main

// Each rule is shared by all kinds of group.
func init() {
	add := func(name, pkg, test, function, old, replacement string) {
		register(mutant{name: "delivery rules: " + name, pkg: pkg, test: test, changes: []change{{function + ".sql", old, replacement}}})
	}
	const model, follows = "./queen/internal/deliverymodel", "TestBrokersFollowTheModel"
	add("one retry too few", "./store", "TestFailuresAreCounted", "ack_verdict", "p_failures <= p_queue", "p_failures < p_queue")
	add("an exhausted job is not held", "./store", "TestARuleForFailedJobs", "ack_verdict", "IN ('failed', 'exhausted')", "= 'failed'")
	add("one delivery too many", model, follows, "is_last_delivery", "p_delivery >= p_limit", "p_delivery > p_limit")
	add("a failure wins over a completion", "./store", "TestOnlyOneAckOfAMessageCounts", "winning_acks", "completed, failed", "failed, completed")
	add("record locks decide by themselves", "./store", "TestARuleForFailedJobs", "share_ack", "v_verdict = 'hold'", "q.hold_failed")
}
