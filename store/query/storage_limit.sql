-- The storage limit.

-- name: storage_limit_declare
-- The call of storage_limit_declare.
SELECT max_bytes, mine, base_bytes FROM storage_limit_declare(p_instance => @instance, p_max_bytes => @max_bytes, p_dead_ms => @dead_ms)

-- name: storage_default_limit
-- The call of storage_default_limit.
SELECT storage_default_limit(p_instance => @instance, p_stated => @stated, p_dead_ms => @dead_ms, p_min_bytes => @min_bytes,
                             p_tables => @tables)

-- name: storage_files
-- The call of storage_files.
SELECT "table", kind, bytes, inserted, deleted, dead, vacuumed, owned FROM storage_files(@tables)

-- name: storage_sample
-- The call of storage_sample.
SELECT queue, rows, heap_bytes, toast_bytes FROM storage_sample(p_table => @table::text::regclass, p_pages => @pages)

-- name: storage_report
-- Stores a measurement, if the limit is still that of the broker. @advice has the text that push_target_check adds to the
-- refusal of a queue. Locks: the row of storage_limit. Index: storage_limit_pkey.
UPDATE storage_limit
   SET measured_at = clock_timestamp(), report = @report::jsonb || jsonb_build_object('advice', @advice::jsonb),
       refuses_all = @refuses_all, refused_queues = COALESCE(@refused_queues::text[], '{}'),
       pending_bytes_max = @pending_bytes_max, base_bytes = @base_bytes
 WHERE one AND broker = @instance

-- name: storage_use
-- The last measurement as a store.StorageUse, or null without a limit. Index: storage_limit_pkey.
SELECT (SELECT (report - 'advice') || jsonb_build_object('measuredAt', measured_at) FROM storage_limit WHERE one)
