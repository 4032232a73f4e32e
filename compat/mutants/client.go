package main

func init() {
	add := func(name, test, file, old, replacement string) {
		register(mutant{name: "client: " + name, pkg: "./queen/client", test: test, changes: []change{{"queen/client/" + file, old, replacement}}})
	}
	add("cumulative acks sent in any order", "TestUnorderedJobIsNotCompletedByAnother", "worker_lane.go",
		"!batch.Unordered || batch.CumulativeAck", "!batch.Unordered")
	add("ordered partition continues after a failure", "TestOrderedPartitionStopsAtTheFirstJobThatDoesNotComplete", "worker_lane.go",
		"o.status == statusCompleted || t.canceled || ln.lease.unordered", "true")
	register(mutant{
		name: "client: transaction repeated under a live ordered lease", pkg: "./queen/client", test: "TestPipelineWritesEachResultOnceWithoutDeduplication",
		changes: []change{{"transaction_acks.sql", "results -> i -> 'repeated' = 'true'", "false"}},
	})
	add("an uncommitted job is completed", "TestJobWhoseTransactionDoesNotCommitFails", "worker_lane.go", "&& t.job.completing", "&& false")
	add("a transaction commits without its push", "TestCompleteCannotBeCombinedWithPush", "job.go", "j.abort != nil &&", "false &&")
	add("suspect runs beside other jobs", "TestSuspectWaitsInTheQueueUntilTheWorkerIsEmpty", "worker_isolation.go", " && leases == 0 {", " {")
	add("unsent acks do not stop pops", "TestWorkerHoldsFewJobsOfALargeBacklog", "worker_pop.go", " || len(s.acks.pending) >= acksPendingMax", "")
}
