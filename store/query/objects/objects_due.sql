-- Up to $1 closed objects that may be deleted. A restored dump has none, and a database without
-- authority only those of its own generation. Index: objects_closed.
WITH own AS MATERIALIZED (
    SELECT (s.lineage->>'Generation')::uuid AS generation, (s.lineage->>'Authority')::boolean AS authority
      FROM object_store s, cluster c WHERE s.home = object_store_home() AND (s.lineage->>'Epoch')::integer = c.epoch
)
SELECT o.id, o.delete_at FROM objects o
 WHERE o.delete_at <= now() AND ((SELECT authority FROM own) OR o.generation = (SELECT generation FROM own))
   AND (o.closed_lsn > (SELECT lsn FROM slowest_standby_1())) IS NOT TRUE
 ORDER BY o.delete_at LIMIT $1
