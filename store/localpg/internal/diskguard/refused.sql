-- Whether a guard refuses writes. Locks: none that conflict.
SELECT COALESCE(current_setting('queen.disk_guard', true) = 'on' AND bool_or(pg_sequence_last_value(c.oid) < 0), false)
  FROM pg_class c WHERE c.relname = 'queen_wal_limit' AND c.relkind = 'S'
