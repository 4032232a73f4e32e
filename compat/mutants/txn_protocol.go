package main

func init() {
	register(
		mutant{name: "no second member check", pkg: "./kafkawire", test: "TestRebalanceDuringTxnOffsetCommitFailsIt", changes: []change{
			{"kafkawire/txn_offset_commit.go", "_, code = c.checkTxnMember(r, commit)", ""},
		}},
		mutant{name: "a new coordinator lists no transactions", pkg: "./kafkawire", test: "TestListTransactionsNeedsTheCurrentCoordinator", changes: []change{
			{"kafkawire/list_transactions.go", "err := c.srv.reloadOwners(ctx)", "var err error"},
		}},
		mutant{name: "require_stable is ignored", pkg: "./kafkawire", test: "TestRequireStableReportsPendingOffsets", changes: []change{
			{"kafkawire/offset_fetch.go", "fetch = c.srv.engine.FetchStableOffsets", ""},
		}},
		mutant{name: "the connection forgets its transaction", pkg: "./kafkawire", test: "TestDelayedEndTxnDoesNotEndTheNextTransaction", changes: []change{
			{"kafkawire/end_txn.go", "c.lastTxn.serialOf(req.ProducerID)", "0"},
		}},
		mutant{name: "a removed member keeps its partitions", pkg: "./kafkawire", test: "TestRemovedMemberThatClaimsPartitionsIsRefusedOnce", changes: []change{
			{"kafkawire/join_group.go", "return s.refused", "return false"},
		}},
		mutant{
			name: "Fetch ignores read_committed", pkg: "./compat/chaos", test: underFaults, workload: "kafka-transactions",
			says:    []string{"aborted read (G1a)"},
			changes: []change{{"kafkawire/fetch.go", "req.IsolationLevel == readCommitted", "false"}},
		},
	)
}
