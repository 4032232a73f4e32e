-- The fields of diskguard.table for the tables of at least 1 MiB in Queen's schemas.
-- Locks: each table, in access share mode.
SELECT c.oid::regclass::text, array_remove(ARRAY[pg_relation_filepath(c.oid), pg_relation_filepath(c.reltoastrelid)], NULL),
       pg_total_relation_size(c.oid), pg_stat_get_dead_tuples(c.oid) + pg_stat_get_dead_tuples(c.reltoastrelid) > 0
  FROM pg_class c
 WHERE CASE WHEN c.relkind = 'r' AND c.relnamespace IN (SELECT s.relnamespace FROM pg_class s WHERE s.relname = 'queen_wal_limit')
            THEN pg_total_relation_size(c.oid) >= 1048576 END
