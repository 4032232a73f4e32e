-- The replication slots that keep vacuum from freezing, with the columns of store.Holder.
SELECT 'slot', s.slot_name, COALESCE(s.active_pid, 0), GREATEST(age(s.xmin), age(s.catalog_xmin))
  FROM pg_replication_slots s
 WHERE s.xmin IS NOT NULL OR s.catalog_xmin IS NOT NULL
