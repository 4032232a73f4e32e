package main

func init() {
	add := func(name, test string, changes ...change) {
		register(mutant{name: "storage: " + name, pkg: "./queen/internal/blackbox/storage", test: test, changes: changes})
	}
	add("the commit precedes the durable object", "TestFullOrDownStore",
		change{"queen/internal/objectstore/write.go", "return 0, s.cfg.Store.Put(ctx, t.id.String(), pieces...)", "go s.cfg.Store.Put(ctx, t.id.String(), pieces...)\nreturn 0, nil"})
	add("garbage collection takes no lock", "TestCollectorSpares",
		change{"objects_close.sql", "FOR UPDATE SKIP LOCKED", ""})
	add("a copy closes and deletes inherited objects", "TestPhysicalCopy",
		change{"store/internal/lineage/lineage.go", "if !s.Lost && relation != ahead {", "if !s.Lost && relation != ahead {\nr.Record.History, recorded = nil, s.Generation\n} else if false {"})
	add("deletion ignores standbys", "TestLaggingStandby",
		change{"store/query/objects.sql", "o.closed_lsn > (SELECT lsn FROM slowest_standby())", "false"})
	add("no broker vouches for a failover", "TestDeletionResumes",
		change{"store/object_authority.go", "l.round.Served = served.Generation", ""})
	add("an upgrade trusts the database", "TestUpgradeLooks",
		change{"store/object_authority.go", "l.state.Verified(foreign,", "l.state.Verified(false,"})
	add("a full store stops deletion", "TestFullStoreCan",
		change{"queen/internal/objectstore/authority.go", "!errors.Is(err, store.ErrAuthorityNotRecorded)", "!errors.Is(err, nil)"})
	add("dead letters hide deleted bytes", "TestDeletedRecordsAreErased",
		change{"store/query/objects.sql", "AND CASE WHEN r.dead", "AND CASE WHEN false"})
	add("outbox ids start again after a move", "TestMoveByLogical",
		change{"store/schema/0015_object_generations.sql", "IF v_used IS NOT NULL", "IF false"})
	add("dead letters are not references", "TestDeadLettersKeep",
		change{"store/schema/0009_objects.sql", "IF substr(NEW.header", "IF NOT v_dead AND substr(NEW.header"})
}
