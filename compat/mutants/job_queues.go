package main

func init() {
	const schema = "store/schema/0023_job_queues.sql"
	add := func(name, test, file, from, to string) {
		register(mutant{name: "job queues: " + name, pkg: "./queen/internal/blackbox/consume", test: test, changes: []change{{file, from, to}}})
	}
	const retries, replays = "TestRetriesOfAJobQueue$/", "TestReplayToOneGroup$/"
	add("the delay has no cap", retries+"backoff", "retry_delay.sql", "NULLIF(p_queue.retry_delay_max_ms, 0), ", "")
	add("retention deletes a waiting job", retries+"delete_completed", "group_position.sql", "s.start_offset, s.retry_from,", "s.start_offset,")
	add("a seek keeps the retries", retries+"seek", schema, "OLD.reset_id <> NEW.reset_id", "false")
	add("retries exceed the lock limit", retries+"lock_limit", "share_resume.sql", "p_locks_max - s.unfinished", "p_locks_max")
	add("retries starve new jobs", retries+"turns", "queen/internal/share/commit.go", "p.newFirst = !p.newFirst &&", "p.newFirst = p.newFirst &&")
	add("a running retry ages from its push", retries+"age", "share_grant.sql", ":= r.ready_at;", ":= NULL;")
	add("a waiting job counts as completed", retries+"repeated_acks", "store/query/share.sql", "NOT share_unfinished(s.progress, o.o)", "true")
	add("a group with offsets becomes unordered", retries+"default_kind", "subscriptions_add.sql", "IF v_wanted <> '{}' THEN", "IF p_kind = 'unordered' THEN")
	add("a replay is dropped with the log", replays+"stale_broker", "share_unlock.sql", " AND r.dead_segment IS NULL", "")
	add("a stale broker finishes a replay", replays+"stale_broker", "share_grant.sql", "= c_hole AND r.dead_segment IS NOT NULL", "= c_hole AND false")
	add("a purge takes a pending replay", replays+"stale_broker", "dead_letters_delete.sql", " AND l.replay IS DISTINCT FROM 'pending'", "")
	add("a replay that fails again is lost", replays+"deleted", schema, "NEW.segment_end := v_old.segment_end;", "")
	add("the fast path leaves a replay pending", replays+"unordered", "share_apply_one.sql", "AND x.dead_segment IS NULL", "")
	add("many acks leave a replay pending", replays+"among_other_acks", "share_finish.sql", "AND r.dead_segment IS NULL", "")
	const purges = "TestPurgeCancelsReplays$/"
	add("a purge leaves a leased replay", purges+"every_state", "replays_cancel.sql", "AND r.last_offset BETWEEN", "AND r.state <> 'acquired' AND r.last_offset BETWEEN")
	add("a purge cancels replays up to the log start", purges+"partial", "log_purge.sql", "(p_partition, v_point, p_replays)", "(p_partition, log_start, p_replays)")
	add("a replay doubles an unfinished job", replays+"refused", "dead_letters_replay.sql", "THEN 'unfinished'", "THEN NULL")
	const ordered = "TestReplayToAnOrderedGroup$/"
	add("the fast path passes a replay", ordered+"order", "claims_fast.sql", " AND x.replay_from IS NULL", "")
	add("a replay overtakes an earlier job", ordered+"ahead", "claim_each.sql", "IF v_cursor.replay_from < v_next THEN", "v_next := GREATEST(v_next, v_cursor.replay_from + 1); IF v_cursor.replay_from < v_next THEN")
	add("a replay that fails again is skipped", ordered+"fails", "replays_ack.sql", "q.max_deliveries), true)", "q.max_deliveries), NULL)")
	add("an unsent replay counts", ordered+"unsent", "lease_release.sql", " - v_counted::integer", "")
	add("a purged replay is completed", ordered+"purge", "replays_ack.sql", "state = 'dead'", "state = ''")
	add("a seek keeps a replay", ordered+"seek", "store/schema/0083_ordered_replays.sql", "AFTER UPDATE OF metadata OR DELETE", "AFTER DELETE")
}
