package main

const (
	appendSQL = "append.sql"
	// underFaults is the fault test. By default it does a short run with a fixed seed.
	underFaults = "TestAllFeaturesUnderFaults"
)

func init() { register(engineMutants...) }

var engineMutants = []mutant{
	{name: "probe in the statement that locks", pkg: "./store", test: "TestAppendConcurrentIDsAreStoredOnce", changes: []change{
		{appendSQL, "ORDER BY p.id FOR NO KEY UPDATE);", "ORDER BY p.id);"},
		{appendSQL, "FROM append_duplicates(v_pid, v_from,", "FROM (SELECT p.id FROM log_partitions p WHERE p.id = v_pid FOR NO KEY UPDATE) held CROSS JOIN LATERAL append_duplicates(held.id, v_from,"},
		{appendSQL, "v_probe := p_repeats[s] OR s = ANY (p_uid_segment);", "v_probe := true;"},
		{appendSQL, "            -- 5 Write.\n", `
			SELECT t.end_offset + 1, t.created_at INTO next_offset, v_newest FROM log_txns t
			 WHERE t.partition_id = v_pid ORDER BY t.end_offset DESC LIMIT 1;
			next_offset := COALESCE(next_offset, 0);
			v_newest := COALESCE(v_newest, '-infinity');
			v_at := next_offset + p_parts[s];
`},
		{"append_duplicates.sql", "LANGUAGE plpgsql VOLATILE", "LANGUAGE plpgsql STABLE"},
		{"probe.sql", "LANGUAGE plpgsql VOLATILE", "LANGUAGE plpgsql STABLE"},
		{"rows_probe.sql", "LANGUAGE plpgsql VOLATILE", "LANGUAGE plpgsql STABLE"},
		{"runs_probe.sql", "LANGUAGE plpgsql VOLATILE", "LANGUAGE plpgsql STABLE"},
	}},
	{name: "partitions locked in any order", pkg: "./store", test: "TestAppendBundlesInAnyOverlapDoNotDeadlock", changes: []change{
		{appendSQL, "ORDER BY p.id FOR NO KEY UPDATE);", "ORDER BY random() FOR NO KEY UPDATE);"},
	}},
	{name: "an earlier attempt is not looked for", pkg: "./store", test: "TestAppendRepeatedCallIsStoredOnce", changes: []change{
		{appendSQL, "IF next_offset > p_known[s] THEN", "IF false THEN"},
	}},
	{name: "one remembered batch per producer, not five", pkg: "./queen/internal/writer", test: "TestSequenceChecksAgreeWithAModel", changes: []change{
		{appendSQL, "[v_count - 3 :]", "[v_count + 1 :]"},
	}},
	{name: "a producer's epoch is not fenced", pkg: "./queen/internal/writer", test: "TestSequenceChecksAgreeWithAModel", changes: []change{
		{"append_sequence_check.sql", "WHEN p_epoch < p_state.epoch THEN", "WHEN false THEN"},
	}},
	{name: "the epoch of a coordinator is not checked", pkg: "./queen/internal/blackbox/storage", test: "TestSlotsAreSharedAndReturned", changes: []change{
		{"cursors_commit.sql", "IF p_slot_epoch <> 0 THEN", "IF false THEN"},
	}},
	{name: "a slot is looked at without its lock", pkg: "./store", test: "TestATakeoverWaitsForCommitsUnderWay", changes: []change{
		{"cursors_commit.sql", "AND s.epoch = p_slot_epoch FOR SHARE;", "AND s.epoch = p_slot_epoch;"},
	}},
	{name: "ids are purged inside the window", pkg: "./store", test: "TestSidecarPurgeKeepsTheWindowAndTheNewestRow", changes: []change{
		{"txns_purge.sql", "GREATEST(q.dedup_window_seconds, ", "GREATEST("},
	}},
	{name: "the log start is raised without the lock", pkg: "./store", test: "TestLogStartIsRaisedUnderTheLock", changes: []change{
		{"log_start_raise.sql", "WHERE id = p_partition FOR NO KEY UPDATE;", "WHERE id = p_partition;"},
	}},
	{name: "a repeated call is another call", pkg: "./compat/chaos", test: "TestALateFirstAttemptStoresNothing", changes: []change{
		{"queen/internal/writer/send.go", "accepted, f.seg.deadline) {\n", "accepted, f.seg.deadline) {\n\t\t\tw.prepare(ctx, f)\n"},
	}},
	{name: "the cache decides what is new", pkg: "./queen/internal/blackbox/write", test: "TestPushTheSameIDsThroughTwoBrokersStoresEachOnce", changes: []change{
		{"queen/internal/writer/prepare.go", "f.call.Window, f.call.Verified = int32(window), hint.Verified", "f.call.Window, f.call.Verified = int32(window), 1<<40"},
	}},
	{name: "the cache does not see a gap", pkg: "./dedup", test: "TestGapRule", changes: []change{
		{"dedup/memory.go", "case base > m.verified+1:\n\t\treturn gap", "case false:\n\t\treturn gap"},
	}},
	{name: "an id stored after the sieve was made is not in it", pkg: "./dedup", test: "TestMergedMemoryMissesNothing", changes: []change{
		{"dedup/memory.go", "m.sieve.add(k)\n", "\n"},
	}},
	{name: "an id stored while the sieve was made is not in it", pkg: "./dedup", test: "TestMergedMemoryMissesNothing", changes: []change{
		{"dedup/sieve.go", "s.addAll(m.blocks[i].keys)", "_ = m.blocks[i].keys"},
	}},
	{name: "a follower in a request answers queued", pkg: "./queen/internal/blackbox/write", test: "TestPushRepeatedInOneRequestFollowsItsLeader", changes: []change{
		{"queen/internal/writer/push.go", "out[f.at].Status = queentype.Duplicate", "out[f.at].Status = queentype.Queued"},
	}},
	{name: "a follower in a flush answers queued", pkg: "./queen/internal/blackbox/write", test: "TestPushTheSameIDInOneFlushFollowsItsLeader", changes: []change{
		{"queen/internal/writer/fold.go", "status = queentype.Duplicate", "status = queentype.Queued"},
	}},
	{name: "what is packed is counted as it lies in the row", pkg: "./queen/internal/blackbox/write", test: "TestCompressedLogRoundTrips", changes: []change{
		{"queen/internal/writer/flush.go", "part.Bytes += int32(f.encoder.NextFrom(block))\n\t\t}", "part.Bytes += int32(f.encoder.NextFrom(block))\n\t\t}\n\t\tpart.Size = part.Bytes"},
	}},
	{name: "a decompressed batch is not checked against its CRC", pkg: "./queen/internal/segment", test: "TestLoadRejectsCorruptCompressedBatches", changes: []change{
		{"queen/internal/segment/compression.go", "!record.ValidCRC(b) {", "!record.ValidCRC(b) && false {"},
	}},
	{name: "no position because of an error", pkg: "./kafkawire", test: "TestOffsetFetchDistinguishesNoOffsetFromError", changes: []change{
		{"kafkawire/offset_fetch.go", "case code != errcode.None:\n\t\tp.ErrorCode = code", "case code != errcode.None:"},
	}},
	{name: "a partition is given before it is let go of", pkg: "./kafkawire/internal/consumergroup", test: "TestConsumerGroupModel", changes: []change{
		{"kafkawire/internal/consumergroup/reconcile.go", "return !taken || o.member == m", "return true || o.member == m || taken"},
		{"kafkawire/internal/consumergroup/reconcile.go", "if o, taken := g.owners[p]; taken && o.member != m {", "if o, taken := g.owners[p]; false && taken && o.member != m {"},
	}},
	{name: "a member's epoch is not checked at commits", pkg: "./kafkawire", test: "TestCommitsOfConsumerGroups", changes: []change{
		{"kafkawire/internal/consumergroup/offsets.go", "if o, ok := g.owners[p]; !ok || o.member != m || o.since > epoch {", "if o, ok := g.owners[p]; false && (!ok || o.member != m || o.since > epoch) {"},
	}},
	{
		name: "acknowledged before the commit is on disk", pkg: "./compat/chaos", test: underFaults, workload: "log",
		says: []string{"lost:", "end went back:", "skipped:", "changed:", "elsewhere:", "twice:", "two names:", "acknowledged without the standby"}, changes: []change{
			{"store/connect.go", `"synchronous_commit":                  "on"`, `"synchronous_commit":                  "off"`},
		},
	},
	{
		name: "acknowledged before the commit", pkg: "./compat/chaos", test: underFaults, workload: "log",
		says: []string{"lost:", "elsewhere:", "stored twice:"}, changes: []change{
			{"queen/internal/writer/send.go", "res, err := w.appendBundle(ctx, bundle)\n", `var segs []store.Segment
	for _, f := range bundle {
		segs = append(segs, f.call)
	}
	go func() { _, _ = w.db.Append(context.WithoutCancel(ctx), segs, true) }()
	res, err := make([]store.SegmentResult, len(segs)), error(nil)
	for i, s := range segs {
		at := s.Known
		for _, p := range s.Parts {
			res[i].Verdicts = append(res[i].Verdicts, store.PartStored)
			res[i].Offsets = append(res[i].Offsets, at)
			at += int64(p.Span)
		}
		res[i].Base, res[i].End, res[i].Next, res[i].Epoch, res[i].CreatedAt = s.Known, at-1, at, s.Epoch, start
	}
`},
		},
	},
	{
		name: "the end is told before the commit", pkg: "./compat/chaos", test: underFaults, workload: "log",
		says: []string{"end went back:", "end beyond the log:"}, changes: []change{
			{"queen/internal/writer/send.go", "	res, err := w.appendBundle(ctx, bundle)\n", `	for _, f := range bundle {
		next := f.call.Known
		for _, p := range f.call.Parts {
			next += int64(p.Span)
		}
		f.p.Observe(f.call.Epoch, 0, next, store.TxnMarks{})
		w.waiters.Wake(f.p.ID)
	}
	res, err := w.appendBundle(ctx, bundle)
`},
		},
	},
}
