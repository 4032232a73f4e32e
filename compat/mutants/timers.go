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

	const declare, repeat = "timer_declare.sql", "queen/internal/timer/repeat.go"
	add("an occurrence keeps its id", service, "TestLateFiringChangesNothing", "queen/internal/timer/fire.go", "= id.Hi, id.Lo", "= t.IDHi, t.IDLo+0*id.Lo")
	add("each missed occurrence fires", service, "TestOneMessageStandsForMissedOccurrences", repeat, "t.DueAt.Add(-t.Wait)", "t.DueAt")
	add("a new payload moves the timer", service, "TestDeclaringATimerAgain", declare, "IF v_old.rule = p_rule OR", "IF")
	add("a new schedule drops a due occurrence", service, "TestDeclaringATimerAgain", declare, "AND v_old.deliver_at <= v_now", "AND false")
	add("a new schedule repeats an occurrence", service, "TestChangedScheduleSkipsATimeThatHasJustFired", declare, "x.at > GREATEST(v_now, ", "x.at > GREATEST('-infinity', ")
	add("occurrences share an id from the dedup source", service, "TestOccurrencesHaveTheirOwnIDs", "queen/internal/timer/message.go",
		"m.ID = transactionID(t.ID, base)", "m.ID = nil")
	add("occurrences pass the storage limit", "./queen/internal/blackbox/storage", "TestRepeatingTimerWaitsAtTheStorageLimit", "queen/internal/timer/fire.go",
		"why = svc.cfg.Storage.Refusal(t.Queue)", "_ = why")
	add("a repeated hour fires twice", "./queen/internal/timer", "TestCronTimes", "queen/internal/timer/calendar.go", "from = passed", "_ = passed")
}
