package main

func init() {
	add := func(name, test, file, old, replacement string) {
		register(mutant{name: "function sets: " + name, pkg: "./store", test: test, changes: []change{{file, old, replacement}}})
	}
	const (
		migrate   = "store/query/migrate.sql"
		excluded  = "(f.schema_version < c.min_schema_version OR f.feature_level < c.feature_level)"
		stay      = "TestFunctionsStayWhileTheirBuildCanStart"
		endpoints = "TestEndpointsLastAsLongAsTheirRegistration"
		older     = "TestMigrationExcludesOlderReleases"
	)
	register(mutant{
		name: "function sets: an idle release cannot come back", pkg: "./compat/upgrade", test: "TestRestrictedRoleGoesBack",
		changes: []change{{migrate, excluded, "true"}}, says: []string{"run queen migrate"},
	})
	add("obsolete functions stay", stay, migrate, excluded, "false")
	add("a running broker loses its functions", stay, migrate, "f.name = ANY (b.functions)", "false")
	add("a new build counts as 0.5.0", stay, migrate, "(schema_version < @version OR feature_level < @level)", "false")
	add("the lag view calls an older build", "TestLagViewCallsTheNewestBuild", "store/schema/0108_sink.sql", "f.schema_version DESC, ", "")
	add("the doctor accepts another build's functions", "TestSchemaOfAnotherBuild", "store/functions.go", "len(missing) > 0", "false")
	add("another process inherits a peer key", endpoints, "store/query/cluster.sql", " AND e.instance = b.instance", "")
	add("the migration runs beside an older broker", older, "store/older_releases.go", "running != nil", "false")
	add("the previous release counts as older", older, migrate, "::integer >= @version", "::integer > @version")
	add("older brokers are excluded only at the end", "TestInterruptedUpgradeHasExcluded", "store/older_releases.go", "version < excludableSchemaVersion", "version < known")
	add("a frozen older broker can write", older, "store/older_releases.go", "changed.RowsAffected() > 0", "changed.RowsAffected() > 1")
	add("a frozen older broker keeps its id", older, migrate, "SET instance = gen_random_uuid()", "SET instance = instance")
	add("the previous release loses its functions", older, migrate, "s.schema_version < (", "s.schema_version <= (")
}
