package main

func init() {
	add := func(name, pkg, test, file, old, replacement string) {
		register(mutant{name: "limits: " + name, pkg: pkg, test: test, changes: []change{{file, old, replacement}}})
	}
	add("all users count as one", "./kafkawire", "TestOneUserCannotFillABrokerWideTable", "kafkawire/conn.go", "return r.identity.User", `return "all"`)
	add("a new connection fetches above its quota", "./kafkawire", "TestAFetchQuotaHoldsAcrossConnections", "kafkawire/quota.go", "if c.fetched {", "if true {")
	add("a new connection produces above its quota", "./kafkawire", "TestAProduceQuotaHoldsAcrossConnections", "kafkawire/quota.go", "if delay == 0 {", "if true {")
	add("a long poll keeps decoding memory", "./kafkawire", "TestTooManyLongPollsDoNotBlockOtherRequests", "kafkawire/fetch.go", "min(waitMillis, unparkedWaitMillis)", "waitMillis")
	add("Kafka elements are not counted", "./kafkawire", "TestARequestWithTooManyElementsClosesTheConnection", "kafkawire/request_memory.go", "n += field.Len()", "n++")
	add("HTTP lists are unlimited", "./queen/internal/httpapi", "TestListsWithoutTheirOwnLimitHaveOne", "queen/internal/httpapi/exchange.go", "r.limits = &x.lists", "")
	add("HTTP responses are not charged", "./queen/internal/httpapi", "TestQuotasApplyOnlyIfConfigured", "queen/internal/httpapi/quotas.go", "x.meter.Charge(len(a.body))", "")
	add("a read without a waiter slot fails", "./queen/internal/blackbox/storage", "TestAReadWithoutAWaiterSlotStillGetsRecords", "queen/internal/reader/wait.go", "loading && rd.Stopping()", "true")
}
