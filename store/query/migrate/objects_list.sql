-- The objects of the current schema that are named $1 or belong to a relation named $1, as
-- schemaObjects spells them.
WITH s AS (SELECT oid FROM pg_namespace WHERE nspname = current_schema()),
r AS (SELECT c.oid, c.relname, c.relkind FROM pg_class c, s WHERE c.relnamespace = s.oid AND c.relname = ANY ($1::name[]))
SELECT CASE relkind WHEN 'r' THEN 'table ' WHEN 'i' THEN 'index ' WHEN 'S' THEN 'sequence ' WHEN 'c' THEN 'type '
                    WHEN 'v' THEN 'view ' WHEN 'm' THEN 'view ' ELSE 'relation ' END || relname FROM r
UNION ALL
SELECT 'column ' || relname || '.' || attname FROM r JOIN pg_attribute ON attrelid = r.oid WHERE relkind = 'r' AND attnum > 0 AND NOT attisdropped
UNION ALL
SELECT 'primary key of ' || relname FROM r JOIN pg_index ON indrelid = r.oid WHERE indisprimary
UNION ALL
SELECT 'trigger ' || tgname || ' on ' || relname FROM r JOIN pg_trigger ON tgrelid = r.oid WHERE NOT tgisinternal
UNION ALL
SELECT 'function ' || proname FROM pg_proc, s WHERE pronamespace = s.oid AND proname = ANY ($1::name[])
