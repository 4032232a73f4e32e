package main

func init() {
	register([]mutant{
		{name: "a copy lists the brokers of its source", pkg: "./store", test: "TestCopyDoesNotListTheBrokersOfItsSource", changes: []change{
			{"store/query/cluster.sql", "ANY (c.inherited_heartbeats)", "''"},
		}},
		{name: "partition series ignore the series limit", pkg: "./queen/internal/blackbox/consume", test: "TestMetricsDescribeTheCluster", changes: []change{
			{"queen/internal/monitor/selection.go", "limit -= n\n", "\n"},
		}},
		{name: "a restore skips the checksum", pkg: "./store/localpg", test: "TestRestoreRejectsInvalidBackups", changes: []change{
			{"store/localpg/restore.go", "zstd.NewReader(backup, ", "zstd.NewReader(backup, zstd.IgnoreChecksum(true), "},
		}},
	}...)
}
