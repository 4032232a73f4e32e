package main

func init() {
	add := func(name, test string, changes ...change) {
		register(mutant{name: "kafkatxn: " + name, pkg: "./queen/internal/blackbox/write", test: test, changes: changes})
	}
	add("an append checks its transaction before the lock", "TestProduceRacingAnAbort",
		change{"append.sql", "BEGIN\n    IF p_wait THEN", "v_early_verdict smallint := (append_txn_check(p_partition[1], 'none', p_part_txn[1], p_part_pid[1], p_part_epoch[1])).verdict;\nBEGIN\n    IF p_wait THEN"},
		change{"append.sql", "p_part_epoch[k]) c;", "p_part_epoch[k]) c; v_verdict := v_early_verdict;"})
	add("first offsets are read before the lock", "TestProduceRacingAnAbort",
		change{"txn_end.sql", "v_results jsonb[];", "v_results jsonb[]; v_first bigint := (SELECT min(first_offset) FROM transaction_partitions WHERE producer_id = p_producer[1]);"},
		change{"txn_end.sql", "v_markers := ", "UPDATE transaction_partitions SET first_offset = v_first WHERE producer_id = p_producer[1]; v_markers := "})
	add("the end does not bump the epoch", "TestDelayedCalls",
		change{"queen/internal/kafkatxn/transition.go", "bump: r.V2,", "bump: false,"})
	add("the end ignores the serial", "TestDelayedCalls",
		change{"txn_end.sql", " AND t.serial = p_serial[i]", ""})
	add("the end ignores the state", "TestDelayedCalls",
		change{"txn_end.sql", " AND t.state = p_state[i]", ""})
	add("the previous producer survives a takeover", "TestTakeoverFences",
		change{"queen/internal/kafkatxn/transition.go", "if t.keepPrevious {", "if true {"})
	add("pending offsets count as stable", "TestOffsetsFollow",
		change{"queen/internal/groups/offsets_transactional.go", "len(pending) == 0", "len(pending) >= 0"})
	add("the first open offset is not carried forward", "TestEveryWriteKeeps",
		change{"append.sql", "0), t.open_from,", "0), NULL,"})
	add("a committed read is cut by segment", "TestEveryWriteKeeps",
		change{"queen/internal/segment/committed.go", "if s.End < offset {", "if s.Base < offset {"})
	add("the cache ignores the last abort", "TestCommittedReadsUseTheCache",
		change{"queen/internal/reader/read_once.go", "max(m.LogStart, m.Txn.AbortEnd)", "m.LogStart"})
	add("an older abort is listed", "TestOnlyCommittedRecords",
		change{"store/query/read.sql", "THEN s.from_offset END", "THEN 0::bigint END"})
	add("holes pass the last stable offset", "TestPopDoesNotSkip",
		change{"queen/internal/segment/committed.go", "view.End = offset - 1", ""})
	add("an aborted key supersedes a committed one", "TestCompactionRespects",
		change{"queen/internal/maintenance/compactor.go", "if filter.Hides(b) {", "if false {"})
	add("aborts are purged by the log start", "TestDeleteRecordsKeeps",
		change{"log_start_raise.sql", "RETURN v_start;", "DELETE FROM log_aborts WHERE partition_id = p_partition AND marker_offset < v_start; RETURN v_start;"})
	add("the end locks partitions out of order", "TestEndLocksPartitions",
		change{"txn_end.sql", "ORDER BY p.id FOR", "ORDER BY p.id DESC FOR"})
	add("offsets of a deleted topic are written", "TestTransactionOutlives",
		change{"txn_end_offsets.sql", " AND q.deleted_at IS NULL", ""})
	add("records keep the old header version", "TestOutdatedBrokersCan",
		change{"queen/internal/writer/flush.go", "Transactional: l.transactional", "Transactional: false"})
	add("an outdated broker may write to the log", "TestOutdatedBrokersCan",
		change{"store/schema/0072_worker_groups_level.sql", "DELETE ON log_segments", "TRUNCATE ON log_segments"})
	add("an outdated broker may write record locks", "TestOutdatedBrokersCan",
		change{"store/schema/0073_worker_groups_locks.sql", "IS DISTINCT FROM '7'", "IS DISTINCT FROM '0'"})
	add("an outdated broker may send heartbeats", "TestOutdatedBrokersCan",
		change{"store/schema/0002_upgrades.sql", "BEFORE INSERT OR UPDATE ON brokers", "BEFORE INSERT ON brokers"})
}
