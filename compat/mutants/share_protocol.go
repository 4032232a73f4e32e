package main

func init() {
	register(
		mutant{name: "a disconnect keeps the share locks", pkg: "./kafkawire", test: "TestShareGroupsOnPostgreSQL", changes: []change{
			{"kafkawire/conn.go", "c.closeShareSessions(c.shareSessions.Sessions()...)", ""},
		}},
		mutant{name: "all share sessions have one id", pkg: "./kafkawire", test: "TestShareGroupsOnPostgreSQL", changes: []change{
			{"kafkawire/internal/sharesession/session.go", "uuid.New()", "uuid.Max"},
		}},
		mutant{name: "share session epochs are not checked", pkg: "./kafkawire/internal/sharesession", test: "TestEpochsOrderRequests", changes: []change{
			{"kafkawire/internal/sharesession/session.go", "r.Epoch != s.nextEpoch", "false"},
		}},
		mutant{name: "a waiting share fetch keeps its configs", pkg: "./queen/internal/blackbox/consume", test: "TestIsolationLevelApplies", changes: []change{
			{"queen/internal/share/fetch.go", "f.settings, f.result.LockDuration = settings,", "f.result.LockDuration ="},
		}},
		mutant{name: "a lost share heartbeat fences its member", pkg: "./kafkawire/internal/sharegroup", test: "TestShareGroupTranscripts", changes: []change{
			{"kafkawire/internal/sharegroup/group.go", " && epoch != m.reportedEpoch", ""},
		}},
		mutant{
			name: "every share acknowledgement accepts", pkg: "./compat/chaos", test: underFaults, workload: "share",
			says:    []string{"neither accepted nor dead-lettered"},
			changes: []change{{"kafkawire/share_acknowledge.go", "queentype.ShareAckType(t)", "min(queentype.ShareAckType(t), queentype.ShareAccept)"}},
		},
	)
}
