-- The schemas in which Queen is installed, recognized by the first table that Migrate creates.
SELECT s.nspname::text FROM pg_class c JOIN pg_namespace s ON s.oid = c.relnamespace
 WHERE c.relname = 'schema_files'
   AND ARRAY(SELECT a.attname::text FROM pg_attribute a WHERE a.attrelid = c.oid) @> '{name, checksum, used_at}'
 ORDER BY 1
