package main

func init() {
	const save, write = "kafkawire/internal/coordinator/save.go", "group_records_write.sql"
	register(
		mutant{name: "stored groups: respond before the write", pkg: "./kafkawire/internal/coordinator", test: "TestJoinIsRetriableWhileWritesFail", changes: []change{
			{save, "; stored < change;", "; false && stored < change;"},
		}},
		mutant{name: "stored groups: a failed write counts as stored", pkg: "./kafkawire/internal/coordinator", test: "TestJoinIsRetriableWhileWritesFail", changes: []change{
			{save, "s.rewrite = s.rewrite || err != nil", ""},
		}},
		mutant{name: "stored groups: a moved group is unknown", pkg: "./kafkawire/internal/coordinator", test: "TestHandoverNeverMakesMembersUnknown", changes: []change{
			{"kafkawire/internal/coordinator/coordinator.go", "e.slot.close()", ""},
		}},
		mutant{name: "stored groups: offsets expire before the load", pkg: "./kafkawire", test: "TestRequestsWaitForTheGroupToLoad", changes: []change{
			{"kafkawire/offset_expiry.go", "|| s.groups.Load(", "|| false && s.groups.Load("},
		}},
		mutant{name: "stored groups: no fence", pkg: "./store", test: "TestLateGroupRecordsAreRefused", changes: []change{
			{write, "AND s.epoch = p_slot_epoch", ""},
		}},
		mutant{name: "stored groups: a late write applies", pkg: "./store", test: "TestLateGroupRecordsAreRefused", changes: []change{
			{write, "v_last.serial >= p_serial", "false"},
		}},
		mutant{name: "stored groups: stale members return", pkg: "./store", test: "TestGroupRecordsThatWereMarkedAsStale", changes: []change{
			{"store/query/cluster.sql", "w.slot_epoch < s.records_valid_from", "false"},
		}},
	)
}
