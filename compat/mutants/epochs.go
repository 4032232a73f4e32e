package main

func init() {
	add := func(name, pkg, test, file, old, replacement string) {
		register(mutant{name: "epochs: " + name, pkg: pkg, test: test, changes: []change{{file, old, replacement}}})
	}
	const (
		observe  = "epoch_observe.sql"
		verified = "partition_verified.sql"
		marker   = "store/schema/0047_epoch_marker.sql"
		writes   = "./queen/internal/blackbox/write"
		refused  = "TestAppendIsRefusedIfItsPartitionID"
		foreign  = "TestNewEpochRestartsOnlyForeign"
	)
	add("a crash recovery keeps the epoch", "./store", "TestServerThatStoppedIsUnavailable", marker, "CREATE UNLOGGED TABLE", "CREATE TABLE")
	add("another broker stays in the old epoch", "./store", "TestHeartbeatLeavesAnEpoch", observe, "THEN 0 ELSE x.beats END", "THEN x.beats ELSE x.beats END")
	add("replicated rows keep the epoch", "./store", "TestHeartbeatLeavesAnEpoch", marker, "DELETE FROM epoch_marker WHERE one;", "")
	add("an append trusts the id in another queue", writes, refused, verified, "WHERE q.id = p.queue_id) = p_topic", "WHERE q.id = p.queue_id) IS NOT NULL")
	add("an append trusts the id of another name", writes, refused, verified, "p.name = p_name AND ", "")
	add("a foreign checkpoint is kept", "./store", foreign, marker, "pg_snapshot_xmax(k.feed_position) > pg_snapshot_xmax(pg_current_snapshot())", "false")
	add("a foreign feed entry stays hidden", "./store", foreign, marker, "ORDER BY x.xact LIMIT 1", "LIMIT 0")
	const objects, clone = "store/query/objects.sql", "TestCloneTakesTheStoreOver"
	add("a clone deletes with its source's authority", "./queen/internal/blackbox/storage", clone, objects, "cluster c, epoch_marker WHERE", "cluster c WHERE")
	add("standbys must reach a foreign WAL position", "./queen/internal/blackbox/storage", clone, objects, "AND closed_lsn > (SELECT object_wal_position())", "AND false")
}
