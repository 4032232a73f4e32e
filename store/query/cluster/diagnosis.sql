-- The vacuum statistics of schema $1, as JSON with the field names of store.Diagnosis.
SELECT json_build_object(
    'Tables', (SELECT json_agg(json_build_object(
                          'Name', format('%I.%I', t.schemaname, t.relname), 'LiveRows', t.n_live_tup, 'DeadRows', t.n_dead_tup,
                          'AutovacuumOff', (SELECT NOT o.option_value::boolean FROM pg_options_to_table(c.reloptions) o
                                             WHERE o.option_name = 'autovacuum_enabled')) ORDER BY t.n_dead_tup DESC)
                 FROM pg_stat_user_tables t JOIN pg_class c ON c.oid = t.relid
                WHERE t.schemaname = $1))
