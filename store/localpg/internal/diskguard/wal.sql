-- The WAL's insert and redo positions, the size of its files, and their unwritten part. Locks: none.
SELECT (p.at - '0/0')::bigint, (SELECT redo_lsn - '0/0' FROM pg_control_checkpoint())::bigint, sum(f.size)::bigint,
       GREATEST(0, sum(f.size) FILTER (WHERE length(f.name) = 24 AND f.name >= w.file_name) - w.file_offset)::bigint
  FROM pg_current_wal_insert_lsn() p(at), pg_walfile_name_offset(p.at) w, pg_ls_waldir() f
 GROUP BY p.at, w.file_offset
