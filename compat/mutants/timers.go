package main

func init() {
	const (
		schema  = "store/schema/0022_timers.sql"
		limits  = "store/schema/0026_push_limits.sql"
		service = "./queen/internal/blackbox/write"
	)
	add := func(name, pkg, test, file, from, to string) {
		register(mutant{name: "timers: " + name, pkg: pkg, test: test, changes: []change{{file, from, to}}})
	}
	add("every role may schedule", "./store", "TestPushAsAnApplicationRole", schema, "%s FROM PUBLIC", "%s FROM pg_monitor")
	add("held timers fill every batch", service, "TestTimersHeldByAnOpenTransaction", "store/query/timers.sql",
		"@only::boolean\n        AND (t.locker = '0'::xid", "@only::boolean AND (true")
	add("a cancel misses a newer timer", service, "TestCancelWithAnOldSnapshot", limits, "IN ('repeatable read', 'serializable')", "= ''")
	add("a cancel ignores the prefix", "./store", "TestGrantPushWithAPrefix", limits, ", push_prefix_check(queue);", ";")
	add("the wrong timer is reported as locked", service, "TestRequestForAHeldTimer", "timers_apply.sql", "v_n := o.n;", "")
	add("the dedup source is ignored", service, "TestTimerTakesItsIDFromTheDedupSource", "queen/internal/timer/message.go", "m.ID = nil", "_ = m")
	add("an id's lifetime is ignored", service, "TestTimerTakesItsIDFromTheDedupSource", "store/timers.go", "ttl[i] = s.TTLs[0]", "ttl[i] = 0")
	add("headers are lost", service, "TestTimerStoresWhatAPushWould", "queen/internal/timer/message.go", "Headers: headersFromStore(t.Headers)", "Headers: nil")
}
