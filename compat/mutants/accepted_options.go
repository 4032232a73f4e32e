package main

// Mutants of the rule that an accepted option applies.
func init() {
	const consume, order = "./queen/internal/blackbox/consume", "TestAnAcceptedOrderIsInForce"
	add := func(name, pkg, test, file, old, replacement string) {
		register(mutant{name: "accepted options: " + name, pkg: pkg, test: test, changes: []change{{file, old, replacement}}})
	}
	add("a group keeps the former order", consume, order, "misordered_groups.sql", "b.protocol = 'http'", "false")
	add("a cancellation decides the order", consume, order, "subscriptions_add.sql", "CASE WHEN p_popped THEN 'http' ELSE 'none' END", "'http'")
	add("a message passes a replay", consume, order, "claim_each.sql", "CASE WHEN v_cursor.replay_from > v_next", "CASE WHEN false")
	add("a declaration is not remembered", "./queen/broker", "TestADeclarationApplies", "queue_options_set.sql", "declared = p_queue.declared,", "")
}
