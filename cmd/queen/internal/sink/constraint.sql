-- Returns the columns of the constraint or unique index $3 of the table $2 in schema $1, if that is the table $4 or one of its
-- partitions. An expression counts as a column without a name.
SELECT COALESCE(a.attname, '')
  FROM pg_catalog.pg_class c
 CROSS JOIN unnest(COALESCE(
       (SELECT k.conkey FROM pg_catalog.pg_constraint k WHERE k.conrelid = c.oid AND k.conname = $3::name),
       (SELECT i.indkey::smallint[] FROM pg_catalog.pg_index i JOIN pg_catalog.pg_class x ON x.oid = i.indexrelid WHERE i.indrelid = c.oid AND x.relname = $3::name))) n
  LEFT JOIN pg_catalog.pg_attribute a ON a.attrelid = c.oid AND a.attnum = n
 WHERE c.relname = $2::name AND c.relnamespace = (SELECT s.oid FROM pg_catalog.pg_namespace s WHERE s.nspname = $1::name)
   AND (c.oid = to_regclass($4::text) OR to_regclass($4::text) IN (SELECT pg_partition_ancestors(c.oid)))
