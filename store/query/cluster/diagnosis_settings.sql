-- The settings that queen doctor judges, as a JSON object.
-- It does not use pg_settings, which may be denied.
SELECT json_object_agg(name, current_setting(name, true))
  FROM unnest('{fsync, full_page_writes, data_checksums, autovacuum, track_counts, transaction_read_only}'::text[]) name
