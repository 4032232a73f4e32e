-- Describes the table $1 as JSON, for the type description. The object is empty if there is none.
--
-- A column's type is that below its domains. It has the precision of a number or a time, by which two keys can be equal. But it
-- has no length: a cast to varchar(3) would cut a longer text, whereas the assignment to the column refuses it.
SELECT COALESCE((
    SELECT json_build_object(
        'name', format('%s.%I', c.relnamespace::regnamespace, c.relname), 'kind', c.relkind,
        'unlogged', c.relpersistence <> 'p' OR c.relkind = 'p' AND EXISTS (
            WITH RECURSIVE tree(oid, kind, persistence) AS (
                SELECT c.oid, c.relkind, c.relpersistence
                 UNION ALL
                SELECT x.* FROM tree, LATERAL (SELECT y.inhrelid FROM pg_catalog.pg_inherits y WHERE y.inhparent = tree.oid AND tree.kind = 'p' OFFSET 0) i,
                       LATERAL (SELECT y.oid, y.relkind, y.relpersistence FROM pg_catalog.pg_class y WHERE y.oid = i.inhrelid LIMIT 1) x)
            SELECT FROM tree WHERE persistence <> 'p' OR kind = 'f'),
        'columns', (
            SELECT json_agg(json_build_object(
                       'name', a.attname, 'array', b.typcategory = 'A',
                       'type', format_type(b.oid, CASE WHEN b.typcategory IN ('N', 'D') THEN b.typmod ELSE -1 END),
                       'collation', NULLIF(a.attcollation, 0)::regcollation::text,
                       'output', e.typoutput::text, 'category', e.typcategory,
                       'default', COALESCE(pg_get_expr(d.adbin, d.adrelid), pg_get_expr(t.typdefaultbin, 0)), 'identity', a.attidentity <> '',
                       'generated', a.attgenerated <> '' OR a.attidentity = 'a',
                       'updatable', has_column_privilege(c.oid, a.attnum, 'UPDATE'),
                       'key', a.attnum = ANY (k.conkey)) ORDER BY a.attnum)
              FROM pg_catalog.pg_attribute a
              JOIN pg_catalog.pg_type t ON t.oid = a.atttypid
              LEFT JOIN pg_catalog.pg_attrdef d ON d.adrelid = a.attrelid AND d.adnum = a.attnum
             CROSS JOIN LATERAL (
                   WITH RECURSIVE base(oid, typbasetype, typcategory, typelem, typmod) AS (
                       SELECT t.oid, t.typbasetype, t.typcategory, t.typelem, GREATEST(a.atttypmod, t.typtypmod)
                        UNION ALL
                       SELECT x.* FROM base, LATERAL (SELECT y.oid, y.typbasetype, y.typcategory, y.typelem, GREATEST(base.typmod, y.typtypmod)
                                                        FROM pg_catalog.pg_type y WHERE y.oid = base.typbasetype LIMIT 1) x)
                   SELECT * FROM base WHERE typbasetype = 0 LIMIT 1) b
             CROSS JOIN LATERAL (SELECT y.typoutput, y.typcategory FROM pg_catalog.pg_type y
                                  WHERE y.oid = CASE b.typcategory WHEN 'A' THEN b.typelem ELSE b.oid END LIMIT 1) e
             WHERE a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped))::text
      FROM pg_catalog.pg_class c LEFT JOIN pg_catalog.pg_constraint k ON k.conrelid = c.oid AND k.contype = 'p'
     WHERE c.oid = to_regclass($1::text)), '{}')
