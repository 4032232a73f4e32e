-- The input of SafeTime without pg_stat_activity: a time, a new transaction id, and the
-- oldest id that may be running. A write gets its id before its timestamp, so all writes
-- stamped before the time have lower ids than the new one. See also safe_time.sql.
SELECT statement_timestamp(), pg_current_xact_id()::text::bigint, pg_snapshot_xmin(pg_current_snapshot())::text::bigint,
       (SELECT min(t.started_at) FROM transactional_ids t WHERE t.state = 'Ongoing')
