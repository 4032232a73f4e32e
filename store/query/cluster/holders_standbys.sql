-- The standbys without a slot whose feedback keeps vacuum from freezing, with the columns of store.Holder.
SELECT 'standby', r.application_name, r.pid, age(r.backend_xmin) FROM pg_stat_replication r WHERE r.backend_xmin IS NOT NULL
