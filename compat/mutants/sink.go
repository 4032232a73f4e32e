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

	const pkg, dir, model = "./cmd/queen/internal/sink", "cmd/queen/internal/sink/", "TestTheTableIsWhatItsRecordsGiveOneAtATime"
	add("rows that affect each other share a statement", pkg, model, dir+"insert.go", "return !t.InsertTriggers && !t.ReadsRows && !t.RowSecurity", "return true")
	add("only a key's last record is checked", pkg, model, dir+"insert.go", "g.ChangeTriggers || g.Constrained || !g.ExactKeys ||", "")
	add("a trigger after updates sees later rows", pkg, model, dir+"insert.go", "|| g.LateEffects ", "")
	add("a replay overwrites later records", pkg, "TestReplaysGiveTheTableOfAllRecordsInOrder", dir+"replay.go", "c.states[column] != omitted", "c.deletes")
	add("a replay ignores trimming", pkg, "TestUpsert", dir+"replay.go", "r.Offset+1 >= after.TrimmedTo", "after.TrimmedTo >= 0")
	add("newer records pass those from before more partitions", pkg, "TestAnOldRecordDoesNotWin", "sink_order.sql", "l.oldest_at < q.grown_at", "false")
}
