-- The definitions in the current schema, without the functions of schema/functions. owner is the object that a
-- subject's page lists. Its parts are in the order in which they are printed.
WITH relations AS (
    SELECT c.oid, c.relname::text AS name, c.relkind, c.relpersistence, c.relreplident,
           array_to_string(c.reloptions || ARRAY(SELECT 'toast.' || unnest(t.reloptions)), ', ') AS options
      FROM pg_class c LEFT JOIN pg_class t ON t.oid = c.reltoastrelid
     WHERE c.relnamespace = current_schema()::regnamespace
), parts (owner, step, position, kind, name, definition) AS (
    SELECT name, 1, 0, 'table', name,
           format(CASE WHEN relkind = 'c' THEN 'CREATE TYPE %s AS (' WHEN relpersistence = 'u' THEN 'CREATE UNLOGGED TABLE %s (' ELSE 'CREATE TABLE %s (' END, name)
      FROM relations WHERE relkind IN ('r', 'c')
    UNION ALL
    SELECT r.name, 2, a.attnum, 'column', a.attname,
           concat_ws(' ', quote_ident(a.attname), format_type(a.atttypid, a.atttypmod),
               (SELECT 'COLLATE ' || quote_ident(collname) FROM pg_collation WHERE oid = a.attcollation AND oid <> y.typcollation),
               CASE WHEN a.attnotnull THEN 'NOT NULL' END,
               CASE WHEN a.attidentity <> '' THEN 'GENERATED ALWAYS AS IDENTITY' END,
               (SELECT 'DEFAULT ' || pg_get_expr(adbin, adrelid, true) FROM pg_attrdef WHERE (adrelid, adnum) = (a.attrelid, a.attnum)))
      FROM relations r JOIN pg_attribute a ON a.attrelid = r.oid AND a.attnum > 0 AND NOT a.attisdropped JOIN pg_type y ON y.oid = a.atttypid
     WHERE r.relkind IN ('r', 'c')
    UNION ALL
    SELECT r.name, 3, strpos('pufc', c.contype::text), 'constraint', c.conname,
           CASE WHEN c.contype IN ('p', 'u') THEN format('CONSTRAINT %I ', c.conname) ELSE '' END || pg_get_constraintdef(c.oid, true)
      FROM relations r JOIN pg_constraint c ON c.conrelid = r.oid AND c.contype NOT IN ('n', 't')
    UNION ALL
    SELECT name, 4, 0, 'end', name, concat(')', ' WITH (' || nullif(options, '') || ')') FROM relations WHERE relkind IN ('r', 'c')
    UNION ALL
    SELECT r.name, 5, a.attnum, 'setting', a.attname,
           format('ALTER TABLE %s ALTER %I SET STORAGE %s', r.name, a.attname,
                  CASE a.attstorage WHEN 'p' THEN 'PLAIN' WHEN 'e' THEN 'EXTERNAL' WHEN 'm' THEN 'MAIN' ELSE 'EXTENDED' END)
      FROM relations r JOIN pg_attribute a ON a.attrelid = r.oid AND NOT a.attisdropped JOIN pg_type y ON y.oid = a.atttypid
     WHERE r.relkind = 'r' AND a.attstorage <> y.typstorage
    UNION ALL
    SELECT name, 6, 0, 'setting', name, format('ALTER TABLE %s REPLICA IDENTITY FULL', name) FROM relations WHERE relreplident = 'f'
    UNION ALL
    SELECT r.name, 7, 0, 'index', i.indexrelid::regclass::text, pg_get_indexdef(i.indexrelid, 0, true)
      FROM relations r JOIN pg_index i ON i.indrelid = r.oid
     WHERE NOT EXISTS (SELECT FROM pg_constraint c WHERE c.conindid = i.indexrelid AND c.conrelid = r.oid)
    UNION ALL
    SELECT r.name, 8, 0, 'trigger', t.tgname,
           pg_get_triggerdef(t.oid, true) || CASE WHEN t.tgenabled = 'O' THEN '' ELSE format(E';\nALTER TABLE %s %s TRIGGER %s', r.name,
               CASE t.tgenabled WHEN 'R' THEN 'ENABLE REPLICA' WHEN 'A' THEN 'ENABLE ALWAYS' ELSE 'DISABLE' END, t.tgname) END
      FROM relations r JOIN pg_trigger t ON t.tgrelid = r.oid AND NOT t.tgisinternal
    UNION ALL
    SELECT name, 1, 0, 'view', name,
           format(E'CREATE %sVIEW %s%s AS\n%s', CASE WHEN relkind = 'm' THEN 'MATERIALIZED ' END, name, ' WITH (' || nullif(options, '') || ')',
                  rtrim(pg_get_viewdef(oid, true), ';'))
      FROM relations WHERE relkind IN ('v', 'm')
    UNION ALL
    SELECT name, 1, 0, 'sequence', name, format('CREATE SEQUENCE %s MINVALUE %s', name, s.seqmin)
      FROM relations r JOIN pg_sequence s ON s.seqrelid = r.oid
     WHERE NOT EXISTS (SELECT FROM pg_depend d WHERE d.classid = 'pg_class'::regclass AND d.objid = r.oid AND d.deptype = 'i')
    UNION ALL
    SELECT p.proname, 9, 0, 'function', p.proname, rtrim(pg_get_functiondef(p.oid), E'\n')
      FROM pg_proc p WHERE p.pronamespace = current_schema()::regnamespace AND p.proname NOT IN (SELECT name FROM schema_files)
)
SELECT owner, kind, name, definition FROM parts ORDER BY owner, step, position, name COLLATE "C", definition COLLATE "C"
