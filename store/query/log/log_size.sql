-- The size of the log table, with TOAST. Locks: the table, in access share mode.
SELECT pg_table_size('log_segments')
