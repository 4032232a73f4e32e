package main

func init() {
	const service, api = "./queen/internal/registry", "./queen/internal/registry/rest"
	add := func(name, pkg, test, file, old, replacement string) {
		register(mutant{name: "registry: " + name, pkg: pkg, test: test, changes: []change{{file, old, replacement}}})
	}
	const dir, newID, sees = "queen/internal/registry/", "registry_new_id.sql", "TestARegistrationSees"
	add("changes are not serialized", service, "TestConcurrentRegistrations", "registry_begin.sql", " FOR UPDATE", "")
	add("a changed subject is overwritten", service, sees, "registry_begin.sql", "IF p_revisions <>", "IF false AND p_revisions <>")
	register(mutant{
		name: "registry: two brokers accept conflicting schemas", pkg: "./compat/chaos", test: underFaults, workload: "registry",
		changes: []change{{"registry_begin.sql", "IF p_revisions <>", "IF false AND p_revisions <>"}}, says: []string{"two conflicting schemas", "40403"},
	})
	add("a deleted reference is accepted", service, sees, "registry_add.sql", "p_id <> 0 OR NOT v.deleted", "true")
	add("an outdated refusal stands", service, sees, dir+"change.go", "slices.Equal(state.Revisions, refusedAt)", "slices.Equal(refusedAt, refusedAt)")
	add("a retry deletes another version", service, "TestALostResponse", "registry_end.sql", "PERFORM call_end(p_call, p_result);", "")
	add("a restore skips a fixed distance", service, "TestNoRestore", newID, "LEAST(v_now, c_first_tick + v_epoch::bigint * c_per_second)", "v_counter + 100000")
	add("two clusters give the same ids", service, "TestLowIDs", newID, " + v_offset", "")
	add("ids run ahead of the clock", service, "TestIDsStayBehind", newID, "v_counter > v_now", "false")
	add("a known id skips the standby", service, "TestNoIDIsGivenOut", dir+"register.go", "c.AwaitStandby(ctx)", "nil")
	add("ids collide with those of mirrored records", service, "TestLowIDs", newID, "EXISTS (SELECT FROM mirrors)", "false")
	add("ids continue after an import", api, "TestImportKeeps", "registry_add.sql", "SET epoch = 0", "SET epoch = r.epoch")
	add("a soft-deleted schema loses its reference", api, "TestDeletionKeeps", "registry_delete.sql", "p_permanent OR NOT v.deleted", "NOT v.deleted")
	add("large schemas keep their slots", api, "TestWaitingLarge", dir+"rest/admission.go", "\t\tt.leave()\n", "")
	add("the latest id skips the standby", api, "TestOnlyProducersWait", dir+"rest/schemas.go", "r.caller.AwaitStandby(r.ctx)", "nil")
	add("everybody reads by id", api, "TestLoginsAndACLs", dir+"read.go", "!c.mayDescribe(v.Subject)", "false")
}
