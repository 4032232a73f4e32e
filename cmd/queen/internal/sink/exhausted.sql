-- Returns a sequence that has passed the range of the integer or smallint column whose default it is, and that column. It looks
-- at the table with the OID $1, or for 0 at all tables.
SELECT s.oid::regclass::text, format('%s.%I', a.attrelid::regclass, a.attname)
  FROM pg_catalog.pg_depend d
  JOIN pg_catalog.pg_class s ON s.oid = d.refobjid AND s.relkind = 'S' AND s.relpersistence <> 't'
  JOIN pg_catalog.pg_attrdef f ON f.oid = d.objid AND $1::text::oid IN (0, f.adrelid)
  JOIN pg_catalog.pg_attribute a ON a.attrelid = f.adrelid AND a.attnum = f.adnum AND a.atttypid IN ('integer'::regtype, 'smallint'::regtype)
 WHERE d.classid = 'pg_catalog.pg_attrdef'::regclass AND d.refclassid = 'pg_catalog.pg_class'::regclass
   AND CASE WHEN s.relkind <> 'S' OR s.relpersistence = 't' THEN false
            WHEN has_sequence_privilege(s.oid, 'USAGE, SELECT') THEN abs(pg_sequence_last_value(s.oid)::numeric) >= 2 ^ (8 * a.attlen - 1) END
 LIMIT 1
