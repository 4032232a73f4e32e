-- Registers the objects $1, which their writer may use for $2. A restored dump registers none.
INSERT INTO objects (id, busy_until, generation)
SELECT u.id, clock_timestamp() + $2::interval,
       (SELECT (s.lineage->>'Generation')::uuid FROM object_store s, cluster c WHERE (s.lineage->>'Epoch')::integer = c.epoch)
  FROM unnest($1::uuid[]) u(id)
 WHERE (SELECT s.home = object_store_home() FROM object_store s)
RETURNING true
