-- Connections, and the oldest transaction of a session. See health.sql.
SELECT json_build_object(
    'Connections', total.n,
    'OldestTransactionSeconds', GREATEST(extract(epoch FROM clock_timestamp() - oldest.xact_start), 0),
    'OldestTransactionPID', oldest.pid,
    'OldestTransactionName', oldest.application_name)
  FROM (SELECT count(*) AS n FROM pg_stat_activity a
         WHERE COALESCE(a.backend_type = 'client backend', a.datid IS NOT NULL AND a.usesysid IS NOT NULL)) total
  LEFT JOIN (SELECT a.xact_start, a.pid, a.application_name FROM pg_stat_activity a
              WHERE a.backend_type = 'client backend' AND a.pid <> pg_backend_pid()
                -- A snapshot delays vacuum in its own database, and a transaction id in all of them.
                AND (a.backend_xid IS NOT NULL OR a.backend_xmin IS NOT NULL AND a.datname = current_database())
              ORDER BY 1 LIMIT 1) oldest ON true
