-- The replication slots. $1 is the end of the WAL, or null if it is unknown. See health.sql.
SELECT json_build_object('Slots', json_agg(json_build_object(
           'Name', s.slot_name, 'Active', s.active, 'RetainedBytes', GREATEST($1::text::pg_lsn - s.restart_lsn, 0)) ORDER BY s.slot_name))
  FROM pg_replication_slots s
