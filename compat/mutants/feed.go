package main

func init() {
	add := func(name, pkg, test, file, old, replacement string) {
		register(mutant{name: "feed: " + name, pkg: pkg, test: test, changes: []change{{file, old, replacement}}})
	}
	const (
		feed       = "feed_read.sql"
		basis      = "checkpoint_basis.sql"
		unfinished = "unfinished.sql"
		triggers   = "store/schema/0030_checkpoints.sql"
		behind     = "TestScanFindsWorkBehindACheckpoint"
	)
	add("a late commit is skipped", "./store", "TestFeedSkipsNoWrite", feed, "y.xact = r::text::bigint", "y.xact = -1")
	add("a page forgets running transactions", "./store", "TestFeedSkipsNoWrite", feed, "x::text::bigint < e.next", "false")
	add("a page ends inside a transaction", "./store", "TestFeedSkipsNoWrite", feed, "ROWS WITH TIES", "ROWS ONLY")
	add("a checkpoint outlives its subscription's start", "./store", behind, basis, "b.version, ", "")
	add("a checkpoint outlives the delivery delay", "./store", behind, basis, "b.version, q.delay_seconds, ", "b.version, ")
	add("a checkpoint outlives a restore", "./store", behind, basis, "c.system_identifier, ", "")
	add("a leased partition waits for its lease to expire", "./store", behind, unfinished,
		"CASE WHEN d.until > statement_timestamp()", "CASE WHEN c.lease_until IS NOT NULL THEN c.lease_until WHEN d.until > statement_timestamp()")
	add("a seek relies on an earlier seek's row", "./store", behind, "store/schema/0076_previous_release_only.sql", "p.id, pg_current_xact_id()::text::bigint", "p.id, 0")
	add("a first offset is not recorded", "./store", behind, triggers, "WHEN (NEW.delivery_as_of IS NULL)", "WHEN (false)")
	add("a replay is not recorded", "./store", behind, "store/schema/0031_share_triggers.sql", "OLD.unfinished = 0 AND", "false AND")
	add("a scan follows new partitions for ever", "./store", "TestScanEndsWhilePartitionsArrive", "store/unfinished.go", " && s.xact.Int64 < next.nextXact", "")
	add("a first claim ignores the subscription's start", "./store", "TestFastPathGrantsAFirstClaim",
		"cursors_create.sql", " AND b.created_at < f.created_at", "")
	add("only the oldest rows are checked again", "./queen/internal/blackbox/consume", "TestCheckpointDropsFinished",
		"queen/internal/maintenance/checkpoint.go", "!behind && oldest.More()", "false")
	add("a partition with pending writes is evicted", "./queen/internal/catalog", "TestCacheKeepsPartitions",
		"queen/internal/catalog/partition_cache.go", "dropped.Writing.Load()", "false")
	const schedule = "queen/internal/schedule"
	add("a dropped partition is forgotten", "./"+schedule, "TestWritesThatDoNotFit", schedule+"/set.go", "s.drops++", "")
	add("long backlogs keep their places", "./"+schedule, "TestLongBacklogsTakeTurns", schedule+"/scheduler.go",
		"default:\n\t\t\te.set.signal(e, sc.limits.served, now)", "default:\n\t\t\te.set.signal(e, 2*sc.limits.served, now)")
	add("finished partitions stay deferred", "./"+schedule, "TestScanForgetsPartitions", schedule+"/backlog.go", "e.move(absent)", "_ = e")
	add("an ack trusts the cached watermarks", "./queen/internal/blackbox/consume", "TestClaimTellsWhether",
		"queen/internal/delivery/claim.go", "c.Left, c.LastStable,", "c.Left, 0,")
	add("a deleted group keeps its checkpoint", "./store", "TestCheckpointsAreRemoved",
		"checkpoint_advance.sql", "DELETE FROM group_checkpoints x WHERE", "DELETE FROM group_checkpoints x WHERE false AND")
	add("a completed partition is claimed again", "./queen/internal/delivery", "TestCompletedPartitionIsNot",
		"queen/internal/delivery/ready_set.go", "!m.Known && end == 0", "!m.Known")
	add("a deleted large queue is not created again", "./queen/internal/blackbox/consume", "TestPushCreatesADeletedLargeQueue",
		"queen/internal/catalog/auto_create.go", "if r.first != nil || r.err != nil {", "if r.first == nil {\nreturn nil, queentype.ErrUnknownQueue\n} else {")
	add("each new partition updates the queue's row", "./queen/internal/blackbox/consume", "TestEachOrderGetsItsOwnPartition",
		"partitions_announce.sql", "q.partitions >= 1000", "false")
}
