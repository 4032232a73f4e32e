package main

func init() {
	const (
		schema  = "store/schema/0103_job_results.sql"
		engine  = "./queen/internal/blackbox/consume"
		results = "TestResults"
	)
	add := func(name, pkg, test, file, from, to string) {
		register(mutant{name: "results: " + name, pkg: pkg, test: test, changes: []change{{file, from, to}}})
	}
	add("a lost lease stores one", engine, results, "results_store.sql", "(v_acked -> 'status')::integer <> c_applied OR ", "")
	add("a repeated ack replaces one", engine, results, "results_store.sql", " OR v_acked -> 'repeats' @> to_jsonb(r.\"offset\")", "")
	add("a seek keeps them", engine, results, schema, "IF NOT FOUND THEN", "IF false THEN")
	add("the fast path drops one", "./queen/internal/deliverymodel", "TestJobCommandsFollowTheModel", "store/deliver_fast.go", " || a.Results != nil", "")
	add("a wait misses the end of its job", engine, "TestWaitingForAJob", "store/query/results.sql", "j.o >= k.next AND j.o <> ALL (k.acked)", "j.o >= k.next")
	add("a last attempt is marked too late", engine, "TestAPoppedJobSaysWhetherAFailureIsFinal", "store/query/delivery.sql", "j.failures + 1", "j.failures")
	register(mutant{
		name: "results: an ack drops one under faults", pkg: "./compat/chaos", test: underFaults, workload: "results",
		says: []string{"wrong result"}, changes: []change{{"queen/internal/delivery/ack_results.go", "value = a.Result", "value = a.Result[:0]"}},
	})
}
