package main

func init() {
	const apply, refused = "sink_acks_apply.sql", "RAISE SQLSTATE 'QJ001' USING"
	register(mutant{
		name: "sink: a frozen sink commits", pkg: "./compat/chaos", test: underFaults, workload: "sink", says: []string{"has 2 rows"},
		changes: []change{{apply, refused, "RAISE DEBUG USING"}, {"cmd/queen/internal/sink/transaction.go", "db.cfg.Lease.Milliseconds()", "0"}},
	})
	add := func(name, pkg, test, file, from, to string) {
		register(mutant{name: "sink: " + name, pkg: pkg, test: test, changes: []change{{file, from, to}}})
	}
	add("a lost lease commits", "./queen/internal/deliverymodel", "TestCompletionsFollowTheModel", apply, refused, "RAISE DEBUG USING")
	add("a seek keeps dead letters", "./cmd/queen/internal/sink", "TestSinkWritesOnce", apply, "AND x.replay IS NULL", "AND false")
	add("the prefix is ignored", "./store", "TestGrantComplete", apply, "WHERE d.queue_id IS NOT NULL", "WHERE false")
}
