-- The end of the WAL. See health.sql.
SELECT json_build_object('LSN', CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_lsn() END)
