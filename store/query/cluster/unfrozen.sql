-- Where the oldest unfrozen transaction id and multixact id are, as JSON with the field names of
-- store.Freezing. Only the tables of the current database can be seen. A TOAST table counts as its table.
WITH counter(field, multi, setting) AS (
    VALUES ('TransactionIDs', false, 'autovacuum_freeze_max_age'), ('MultiXacts', true, 'autovacuum_multixact_freeze_max_age')
)
SELECT json_object_agg(n.field, json_build_object(
           'AutovacuumAge', current_setting(n.setting)::bigint, 'Database', d.datname, 'Connectable', d.datallowconn,
           'Table', t.name, 'Temporary', t.temporary))
  FROM counter n
 CROSS JOIN LATERAL (SELECT x.datname, x.datallowconn FROM pg_database x
                      ORDER BY CASE WHEN n.multi THEN mxid_age(x.datminmxid) ELSE age(x.datfrozenxid) END DESC,
                               x.datname <> current_database(), NOT x.datallowconn
                      LIMIT 1) d
  LEFT JOIN LATERAL (SELECT format('%s.%I', c.relnamespace::regnamespace, c.relname) AS name, c.relpersistence = 't' AS temporary
                       FROM pg_class c LEFT JOIN pg_class toast ON toast.oid = c.reltoastrelid
                      WHERE c.relkind IN ('r', 'm') AND d.datname = current_database()
                      ORDER BY CASE WHEN n.multi THEN GREATEST(mxid_age(c.relminmxid), mxid_age(toast.relminmxid))
                                    ELSE GREATEST(age(c.relfrozenxid), age(toast.relfrozenxid)) END DESC,
                               c.relpersistence <> 't', c.relpages DESC
                      LIMIT 1) t ON true
