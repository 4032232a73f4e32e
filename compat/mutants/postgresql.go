package main

func init() {
	add := func(name, pkg, test string, changes ...change) {
		register(mutant{name: "postgresql: " + name, pkg: pkg, test: test, changes: changes})
	}
	add("a denied start time hides a restart", "./store", "TestDeniedSystemFunctions",
		change{"server_start.sql", "IF v_held IS NOT TRUE THEN", "IF v_held IS NULL THEN"})
	add("the safe time passes running transactions", "./store", "TestDeniedSystemFunctions",
		change{"store/safe_time.go", "case s.Oldest >= h.pending.ID:", "case s.ID >= h.pending.ID:"})
	add("an application's version table is taken over", "./store", "TestSchemaSharedWithAnApplication",
		change{"store/shared_schema.go", `[]string{"schema_files", versionTable}`, `[]string{"schema_files"}`})
	add("part of a password is shown as the host", "./store/pgurl", "TestErrorsNameTheCauseAndHideThePassword",
		change{"store/pgurl/pgurl.go", `"@&;="`, `"&;="`})
}
