package main

func init() {
	const (
		imports = "mirror_import.sql"
		offsets = "mirror_offsets_copy.sql"
		service = "./queen/internal/blackbox/write"
	)
	add := func(name, test, file, from, to string) {
		register(mutant{name: "mirror: " + name, pkg: service, test: test, changes: []change{{file, from, to}}})
	}
	add("an import ignores the log end", "TestTwoMirrorsStoreEachRecordOnce", imports, "WHEN next_offset <> p_from[k.i] THEN c_moved", "")
	add("a retry is stored again", "TestAnImportWhoseResponseIsLost", imports, "WHEN next_offset <> p_from[k.i] THEN c_moved", "")
	add("another source is accepted", "TestInvalidImportsStoreNothing", "mirror_source_is.sql", " AND p_mirror.source_topic IN ('', p_topic)", "")
	add("history is dated now", "TestRetentionGoesByRecordTime", imports, "LEAST(v_now, to_timestamp(p_created[s] / 1000.0))", "v_now")
	add("retention runs during the copy", "TestRetentionGoesByRecordTime", "deletes_messages.sql", " AND NOT p_queue.mirrored", "")
	add("log_txns has gaps", "TestDeduplicationWorksAfterThePromotion", imports, "p_next[k.i] - 1, mirror_import.next_offset,", "p_next[k.i] - 1, p_next[k.i] - 1,")
	add("the log start stays", "TestTheLogStartFollowsTheSource", imports, "IF p_start[k.i] > log_start THEN", "IF false THEN")
	add("a gap at the end stays open", "TestKafkaReadersReachTheEnd", "queen/internal/writer/import_layout.go", "im.Close(it.End-1, it.EndTimestamp)", "_ = im")
	add("a gap inside a row is lost", "TestCompactionAndMergingWorkAcrossGaps", "queen/internal/segment/import.go", "uint32(base - r.row.End - 1)", "0")
	add("a stale broker appends", "TestSQLRefusesTheWritesOfAStaleBroker", appendSQL, "ELSIF v_mirrored THEN", "ELSIF false THEN")
	add("a marker shifts the copy", "TestSQLRefusesTheWritesOfAStaleBroker", imports, "WHEN k.id_hi <> 0 THEN c_written", "")
	add("a stale broker refuses for good", "TestOtherWritesAreRefused", "queen/internal/catalog/queue.go", "time.Since(*at) >= mirroredTrust", "false")
	add("outbox rows are rejected", "TestOutboxRowsAndTimersWait", "queen/internal/writer/route.go", "queentype.ErrTooLarge, queentype.ErrInvalidRecord,", "queentype.ErrTooLarge, queentype.ErrInvalidRecord, queentype.ErrPolicy,")
	add("a written topic is taken over", "TestConflictsChangeNothing", "mirror_begin.sql", "RETURN 'data';", "")
	add("state outlives its topic", "TestAMirrorGrowsAndCanBeDeleted", "store/schema/0024_mirrors.sql", "DELETE FROM mirror_offsets m WHERE m.partition_id = OLD.id;", "")
	add("a promotion deletes unread records", "TestAPromotionDoesNotDeleteUnreadRecords", "mirror_unread.sql", " OR s.end_offset < t.kept_from", "")
	add("an aborted transaction commits", "TestACommitOfTheSourceCanBeRepeated", "queen/internal/kafkatxn/end.go", "source.CommittedEpoch < 0 || ", "")
	add("offsets pass the promotion", "TestOffsetsNeverPassTheCopy", offsets, "COALESCE(e.promoted_end, t.end_offset + 1, 0)", "COALESCE(t.end_offset + 1, 0)")
	add("a used group is overwritten", "TestAGroupThatWasUsedHere", "mirror_group_used.sql", "c.committed_at IS DISTINCT FROM (", "NULL = (")
	add("a share group starts at 0", "TestEveryKindOfGroupReachesLagZero", offsets, "PERFORM share_reset(p_group, p_partition, p_offset);", "")
	register(mutant{
		name: "mirror: a group is copied without its metadata", pkg: "./compat/chaos", test: underFaults, workload: "mirror", says: []string{"the group is at"},
		changes: []change{{offsets, "THEN u.metadata ELSE", "THEN ''::bytea ELSE"}},
	})
}
