-- Describes the table $1 as JSON, for the type description. The object is empty if there is none. A sink runs this in each
-- transaction, so each step can use an index of the catalog.
--
-- A column's type is that below its domains. It has the precision of a number or a time, by which two keys can be equal. But it
-- has no length: a cast to varchar(3) would cut a longer text, whereas the assignment to the column refuses it.
SELECT COALESCE((
    SELECT json_build_object(
        'oid', c.oid::bigint, 'name', format('%s.%I', c.relnamespace::regnamespace, c.relname), 'kind', c.relkind,
        'unlogged', c.relpersistence <> 'p' OR c.relkind = 'p' AND tree.unlogged,
        'primaryKey', CASE WHEN NOT k.condeferrable THEN quote_ident(k.conname) END,
        'selectable', has_table_privilege(c.oid, 'SELECT'),
        'rowSecurity', row_security_active(c.oid),
        'deletable', NOT row_security_active(c.oid) OR (
            SELECT bool_or(p.polcmd IN ('d', '*')) AND bool_or(p.polcmd IN ('r', '*')) FROM pg_catalog.pg_policy p, unnest(p.polroles) r
             WHERE p.polrelid = c.oid AND p.polpermissive AND CASE r WHEN 0 THEN true ELSE pg_has_role(r, 'USAGE') END),
        'insertTriggers', g.inserts, 'changeTriggers', g.changes, 'columnTriggers', g.columns, 'referenced', g.referenced, 'lateEffects', g.late,
        'readsRows', c.relhasrules OR c.relkind = 'r' AND cardinality(tree.oids) > 1 OR n.self_reference OR EXISTS (
            SELECT FROM pg_catalog.pg_depend d
             WHERE d.classid = ANY (ARRAY['pg_catalog.pg_attrdef', 'pg_catalog.pg_constraint', 'pg_catalog.pg_type']::regclass[]::oid[])
               AND d.objid = ANY (n.oids || a.oids) AND d.refclassid = 'pg_catalog.pg_proc'::regclass
               AND (SELECT f.provolatile <> 'i' AND f.prolang > 13 FROM pg_catalog.pg_proc f WHERE f.oid = d.refobjid)), -- not in C
        'constrained', n.others OR EXISTS (
            SELECT FROM pg_catalog.pg_index i
             WHERE i.indrelid = ANY (tree.oids) AND NOT i.indisprimary AND (i.indisunique OR i.indexprs IS NOT NULL OR i.indpred IS NOT NULL)),
        'exactKeys', a.exact_keys, 'columns', a.columns)::text
      FROM pg_catalog.pg_class c
      LEFT JOIN LATERAL (SELECT x.conname, x.condeferrable, x.conkey, (SELECT i.indclass FROM pg_catalog.pg_index i WHERE i.indexrelid = x.conindid)
                           FROM pg_catalog.pg_constraint x WHERE x.conrelid = c.oid AND x.contype = 'p' LIMIT 1) k ON true
     CROSS JOIN LATERAL ( -- the table, with its partitions or children
           WITH RECURSIVE tree(oid, has_children, unlogged) AS (
               SELECT c.oid, c.relhassubclass, false
                UNION
               SELECT x.* FROM tree, LATERAL (SELECT y.inhrelid FROM pg_catalog.pg_inherits y WHERE y.inhparent = tree.oid AND tree.has_children OFFSET 0) i,
                      LATERAL (SELECT y.oid, y.relhassubclass, y.relpersistence <> 'p' OR y.relkind = 'f' FROM pg_catalog.pg_class y WHERE y.oid = i.inhrelid LIMIT 1) x)
           SELECT array_agg(oid) AS oids, bool_or(unlogged) AS unlogged FROM tree) tree
     CROSS JOIN LATERAL ( -- the bits of tgtype are 1 for each row, 2 for BEFORE, 4 for INSERT, 8 for DELETE and 16 for UPDATE
           SELECT bool_or(own AND x.tgtype & 4 > 0) AS inserts, bool_or(own AND x.tgtype & 24 > 0) AS changes,
                  bool_or(own AND x.tgattr <> '') AS columns, bool_or(NOT own AND x.tgtype & 8 > 0) AS referenced,
                  bool_or(CASE WHEN x.tgtype & 16 = 0 THEN false
                               WHEN own THEN x.tgtype & 3 <> 3 OR (SELECT f.provolatile <> 'v' FROM pg_catalog.pg_proc f WHERE f.oid = x.tgfoid)
                               ELSE (SELECT i.indrelid = x.tgrelid AND NOT i.indisprimary FROM pg_catalog.pg_index i WHERE i.indexrelid = x.tgconstrindid) END) AS late
             FROM (SELECT y.tgtype, y.tgattr::text, y.tgfoid, y.tgrelid, y.tgconstrindid, y.tgconstraint = 0 OR y.tgfoid >= 16384 OR NOT y.tgisinternal AS own
                     FROM pg_catalog.pg_trigger y WHERE y.tgrelid = ANY (tree.oids) AND y.tgenabled <> 'D') x) g
     CROSS JOIN LATERAL (
           SELECT array_agg(x.oid) FILTER (WHERE x.contype = 'c') AS oids, bool_or(x.contype NOT IN ('p', 'n')) AS others,
                  bool_or(x.contype = 'f' AND (x.confrelid = ANY (tree.oids) OR c.relispartition)) AS self_reference
             FROM pg_catalog.pg_constraint x WHERE x.conrelid = ANY (tree.oids)) n
     CROSS JOIN LATERAL (
           SELECT json_agg(json_build_object(
                      'name', a.attname, 'array', b.typcategory = 'A',
                      'type', format_type(b.oid, CASE WHEN b.typcategory IN ('N', 'D', 'T') THEN b.typmod ELSE -1 END),
                      'declared', format_type(a.atttypid, a.atttypmod), 'modifier', a.atttypmod, 'domain', b.oid <> a.atttypid,
                      'collation', NULLIF(a.attcollation, 0)::regcollation::text,
                      'output', (SELECT f.proname FROM pg_catalog.pg_proc f WHERE f.oid = e.typoutput), 'category', e.typcategory,
                      'default', CASE a.attgenerated WHEN '' THEN pg_get_expr(COALESCE(d.adbin, t.typdefaultbin), 0) END, -- with the table's OID, it takes cubic time
                      'identity', a.attidentity, 'generated', a.attgenerated <> '', 'notNull', a.attnotnull,
                      'updatable', has_column_privilege(c.oid, a.attnum, 'UPDATE'),
                      'key', o.equals IS NOT NULL, 'equals', o.equals) ORDER BY a.attnum) AS columns,
                  array_agg(d.oid) || array_agg(a.atttypid) FILTER (WHERE b.oid <> a.atttypid)
                      || ARRAY(SELECT x.oid FROM pg_catalog.pg_constraint x WHERE x.contypid = ANY (array_agg(a.atttypid) FILTER (WHERE b.oid <> a.atttypid))) AS oids,
                  bool_and(o.exact) AS exact_keys
             FROM pg_catalog.pg_attribute a
            CROSS JOIN LATERAL (SELECT y.oid, y.typbasetype, y.typcategory, y.typelem, y.typtypmod, y.typdefaultbin FROM pg_catalog.pg_type y WHERE y.oid = a.atttypid LIMIT 1) t
             LEFT JOIN LATERAL (SELECT y.oid, y.adbin FROM pg_catalog.pg_attrdef y WHERE y.adrelid = a.attrelid AND y.adnum = a.attnum AND a.atthasdef LIMIT 1) d ON true
            CROSS JOIN LATERAL (
                  WITH RECURSIVE base(oid, typbasetype, typcategory, typelem, typmod) AS (
                      SELECT t.oid, t.typbasetype, t.typcategory, t.typelem, GREATEST(a.atttypmod, t.typtypmod)
                       UNION ALL
                      SELECT x.* FROM base, LATERAL (SELECT y.oid, y.typbasetype, y.typcategory, y.typelem, GREATEST(base.typmod, y.typtypmod)
                                                       FROM pg_catalog.pg_type y WHERE y.oid = base.typbasetype LIMIT 1) x)
                  SELECT * FROM base WHERE typbasetype = 0 LIMIT 1) b
            CROSS JOIN LATERAL (SELECT y.typoutput, y.typcategory FROM pg_catalog.pg_type y
                                 WHERE y.oid = CASE b.typcategory WHEN 'A' THEN b.typelem ELSE b.oid END LIMIT 1) e
             LEFT JOIN LATERAL ( -- an extension's operator may be outside the search_path; support function 4 says that equal values have the same bytes
                                 -- A key WITHOUT OVERLAPS names no row. Its index is not a B-tree, which is the method 403.
                  SELECT (SELECT (SELECT format('OPERATOR(%s.%s)', p.oprnamespace::regnamespace, p.oprname) FROM pg_catalog.pg_operator p WHERE p.oid = m.amopopr)
                            FROM pg_catalog.pg_amop m
                           WHERE (m.amopfamily, m.amoplefttype, m.amoprighttype, m.amopstrategy) = (y.opcfamily, y.opcintype, y.opcintype, 3)) AS equals,
                         EXISTS (SELECT FROM pg_catalog.pg_amproc m
                                  WHERE (m.amprocfamily, m.amproclefttype, m.amprocrighttype, m.amprocnum) = (y.opcfamily, y.opcintype, y.opcintype, 4))
                         AND NOT EXISTS (SELECT FROM pg_catalog.pg_collation l WHERE l.oid = a.attcollation AND NOT l.collisdeterministic) AS exact
                    FROM pg_catalog.pg_opclass y WHERE y.oid = k.indclass[array_position(k.conkey, a.attnum) - 1]
                     AND y.opcmethod = 403 AND a.attnum = ANY (k.conkey) LIMIT 1) o ON true
            WHERE a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped) a
     WHERE c.oid = to_regclass($1::text)), '{}')
