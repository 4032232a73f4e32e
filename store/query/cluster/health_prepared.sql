-- The oldest prepared transaction, if it is older than $1 seconds. See health.sql.
SELECT COALESCE((
    SELECT json_build_object('OldestTransactionSeconds', extract(epoch FROM clock_timestamp() - p.prepared),
                             'OldestTransactionPID', 0, 'OldestTransactionName', p.gid)
      FROM pg_prepared_xacts p
     WHERE p.prepared < clock_timestamp() - make_interval(secs => $1)
     ORDER BY p.prepared LIMIT 1), '{}')
