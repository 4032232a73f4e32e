-- The standbys. $1 is the end of the WAL, or null if it is unknown. See health.sql.
SELECT json_build_object('Standbys', json_agg(json_build_object(
           'Name', r.application_name, 'SyncState', r.sync_state,
           'LagBytes', CASE WHEN r.flush_lsn > wal.lsn THEN 0 ELSE wal.lsn - r.flush_lsn END) ORDER BY r.application_name))
  FROM pg_stat_replication r, (SELECT $1::text::pg_lsn AS lsn) wal
 WHERE r.application_name <> 'pg_basebackup'
