package main

func init() {
	const (
		dir      = "queen/internal/storagelimit/"
		blackbox = "./queen/internal/blackbox/storage"
	)
	add := func(name, pkg, test, file, from, to string) {
		register(mutant{name: "storage limit: " + name, pkg: pkg, test: test, changes: []change{{file, from, to}}})
	}
	add("a producer outruns the measurement", blackbox, "TestTheLargestQueueIsRefusedFirstAndResumes", dir+"guard.go", "if spent > d.allowance/2 {", "if spent = 0; false {")
	add("stored rows are refused", blackbox, "TestAtTheLimitOnlyNewDataIsRefused", "queen/internal/writer/storage_limit.go", "if mode == RouteStored {", "if false {")
	add("a lower limit is ignored", blackbox, "TestTheLowestStorageLimitOfTheRunningBrokersApplies", "storage_limit_declare.sql", "LEAST(max_bytes, NULLIF(p_max_bytes, 0))", "p_max_bytes")
	add("an old default returns", blackbox, "TestTheDefaultStorageLimitIsChosenOnce", "storage_default_limit.sql", "max_bytes = NULL, overridden_by", "overridden_by")
	add("keys are not limited", blackbox, "TestEveryKindOfRunawayIsRefusedBeforeOthers", "queen/internal/kv/kv.go", "if bytes == 0 {", "if bytes >= 0 {")
	add("a purged runaway takes the rest", "./queen/internal/storagelimit", "TestUsedSpaceFollowsATable", dir+"estimate.go", "e.queues = u.queues", "e.queues = nil")
	add("a restart allows another tenth", blackbox, "TestFilesOutgrowTheLimitOnlyALittleWhenFreeSpaceIsInAnotherTable", dir+"measure.go", "g.base = stored", "_ = stored")
	add("timers count once", blackbox, "TestTimersLeaveSpaceForTheirMessages", dir+"estimate.go", "copies, u.pending = 2,", "copies, u.pending = 1,")
	add("several runaways take the rest", blackbox, "TestSeveralRunawaysLeaveSpaceForSmallQueues", dir+"policy.go", "free < limit/r.reserve", "false")
	add("SQL clients are refused late", blackbox, "TestSQLClientsAreLimitedByQueueAndWithoutABroker", dir+"measure.go", "RefusedQueues: g.last.sql,", "RefusedQueues: nil,")
	add("a failed sample is not repeated", blackbox, "TestSamplesResumeAfterALock", dir+"measure.go", "(g.sampleTook-time.Second)*rests", "time.Hour*rests")
	add("writes wait for the first samples", blackbox, "TestAStartingBrokerWritesBeforeItHasSampledTheTables", dir+"measure.go", "first != nil {", "false {")
	add("a start admits a refused queue", blackbox, "TestAStartingBrokerAwaitsItsSamplesNearTheLimit", dir+"measure.go", "if u.short(g.limit) {", "if false {")
	add("a file that grows has free space", "./queen/internal/storagelimit", "TestUsedSpaceFollowsATable", dir+"estimate.go", "if h.grew {", "if false {")
}
