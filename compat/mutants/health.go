package main

func init() {
	const (
		machine = "queen/internal/health/machine.go"
		writes  = "./queen/internal/blackbox/write"
		stuck   = "TestOnlyTheStuckSessionsOfThisInstallationAreEnded"
		resumed = "TestAResumedBrokerRunsNoRequestFromBeforeItWasDropped"
	)
	add := func(name, pkg, test, file, from, to string) {
		register(mutant{name: "health: " + name, pkg: pkg, test: test, changes: []change{{file, from, to}}})
	}
	add("a skipped batch counts as stored", writes, "TestAnOvertakenFirstBatchIsNeverReportedAsStored", "queen/internal/writer/results.go", "if e.fromZero {", "if true {")
	add("a later batch comes first", writes, "TestAnOvertakenFirstBatchIsNeverReportedAsStored", "queen/internal/writer/prepare.go", "e.fromZero && e.info.BaseSequence > 0 || ", "")
	add("a push is stored after its timeout", writes, "TestRetriesWithoutAHeartbeatAddNoCopies", "queen/internal/writer/stale.go", "case !f.unknown &&", "case false &&")
	add("a write outlives its term", writes, "TestAWriteFromBeforeACutOffIsNotSentAfterwards", "queen/internal/writer/stale.go", "e.term != nil && e.term.Err() != nil", "false")
	add("SQL accepts a late write", writes, "TestSQLRefusesTheWritesOfADroppedBroker", "refuse_late_write.sql", "IF statement_timestamp() >= p_deadline", "IF false")
	add("a connection outlives its term", "./compat/chaos", resumed, "queen/httpapi/term.go", "term = opened", "_ = opened")
	add("an outage cuts off all brokers", "./queen/internal/health", "TestAnOutageCutsOffOnlyABrokerThatDoesNotReturn", machine, " && !m.inOutage(now, f)", "")
	add("a slow broker flaps", "./queen/internal/health", "TestOnlyABrokerThatIsSlowerThanTheOthersIsDegraded", machine, ">= degradedMin", ">= 0")
	add("an application's session is ended", "./queen/internal/blackbox/storage", stuck, "store/query/connection.sql", " AND a.application_name LIKE 'queen/%'", "")
	add("a backup's session is ended", "./queen/internal/blackbox/storage", stuck, "store/query/connection.sql", " AND a.backend_xid IS NOT NULL", "")
}
