-- Sets the limit of every installation to $1, or unsets it if $1 is null. A limit that is within
-- $2 of it stays, so that an idle server writes no WAL. Locks: none that conflict.
SELECT setval(s.oid, COALESCE($1::bigint, 0), $1 IS NOT NULL)
  FROM (SELECT c.oid, pg_sequence_last_value(c.oid) AS current FROM pg_class c
         WHERE c.relname = 'queen_wal_limit' AND c.relkind = 'S' OFFSET 0) s
 WHERE (s.current IS NULL) <> ($1 IS NULL) OR sign(s.current) <> sign($1) OR abs(s.current - $1) > $2
