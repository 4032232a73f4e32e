-- What holds deletion back, as JSON with the field names of store.ObjectDeletion. All objects are
-- scanned only if the store is lost. Indexes: objects_closed, objects_pkey, object_references_pkey.
WITH own AS MATERIALIZED (
    SELECT (s.lineage->>'Generation')::uuid AS generation, (s.lineage->>'Lost')::boolean IS TRUE AS lost,
           (s.home = object_store_home() AND (s.lineage->>'Epoch')::integer = c.epoch AND (s.lineage->>'Authority')::boolean) IS TRUE AS authority,
           b.name AS standby, b.lsn
      FROM cluster c LEFT JOIN object_store s ON true, slowest_standby_1() b
), held AS (
    SELECT COALESCE(o.size, o.written) AS size, o.closed_lsn > own.lsn AS by_standby FROM own, objects o
     WHERE o.delete_at <= now() AND (o.closed_lsn > own.lsn OR NOT own.authority AND (o.generation = own.generation) IS NOT TRUE)
     UNION ALL
    SELECT o.size, false FROM objects o
     WHERE (SELECT lost FROM own) AND o.delete_at IS NULL AND o.size > 0 AND o.generation IS DISTINCT FROM (SELECT generation FROM own)
       AND (SELECT true FROM object_references r WHERE r.object_id = o.id LIMIT 1) IS NULL
)
SELECT json_build_object('Authority', own.authority, 'Lost', own.lost, 'HeldObjects', h.objects, 'HeldBytes', h.bytes,
           'Standby', CASE WHEN h.by_standby THEN own.standby END, 'StandbyHidden', h.by_standby AND own.lsn = '0/0')
  FROM own, (SELECT count(*) AS objects, sum(size) AS bytes, bool_or(by_standby) AS by_standby FROM held) h
