-- The object store.

-- name: objects_register
-- Registers the objects @ids, which their writer may use for @lease. A restored dump registers none.
INSERT INTO objects (id, busy_until, generation)
SELECT u.id, clock_timestamp() + @lease::interval,
       (SELECT (s.lineage->>'Generation')::uuid FROM object_store s, cluster c WHERE (s.lineage->>'Epoch')::integer = c.epoch)
  FROM unnest(@ids::uuid[]) u(id)
 WHERE (SELECT s.home = object_store_home() FROM object_store s)
RETURNING true

-- name: object_late
-- Makes sure that object @id, which was written too late, is deleted again after @delay if it
-- was closed or deleted before. Index: objects_pkey.
INSERT INTO objects AS o (id, busy_until, delete_at) VALUES (@id, clock_timestamp(), clock_timestamp() + @delay::interval)
    ON CONFLICT (id) DO UPDATE SET delete_at = EXCLUDED.delete_at WHERE o.delete_at IS NOT NULL
RETURNING true

-- name: object_list
-- Up to @limit objects after id @after, with the fields of store.ObjectRow. Bytes that dead letters share
-- with the log count once. Indexes: the primary keys.
SELECT o.id, o.delete_at IS NULL AND o.busy_until < clock_timestamp(), COALESCE(o.size, -1),
       (SELECT COALESCE(sum(r.bytes), 0) FROM object_references r
         WHERE r.object_id = o.id AND CASE WHEN r.dead THEN (
               SELECT d.data = (SELECT x.data FROM log_segments x
                                 WHERE x.partition_id = d.partition_id AND x.end_offset = COALESCE(d.last_offset, d.end_offset))
                 FROM dead_segments d WHERE d.partition_id = r.partition_id AND d.end_offset = r.end_offset) END IS NOT TRUE),
       COALESCE(o.written, o.size, -1), COALESCE(GREATEST(clock_timestamp(), o.dirty_at) - o.dirty_at, '-1 s'),
       COALESCE((SELECT (s.lineage->>'Lost')::boolean FROM object_store s), false)
           AND o.generation IS DISTINCT FROM (SELECT (s.lineage->>'Generation')::uuid FROM object_store s)
  FROM objects o WHERE o.id > @after ORDER BY o.id LIMIT @limit

-- name: object_measure
-- Records @size for object @id. Index: objects_pkey.
UPDATE objects SET size = @size WHERE id = @id

-- name: object_written
-- Records that @bytes bytes were written to file @id. Index: objects_pkey.
UPDATE objects SET written = @bytes WHERE id = @id

-- name: objects_dirty
-- Records that the objects @ids hold bytes that nothing refers to. Index: objects_pkey.
UPDATE objects SET dirty_at = clock_timestamp() WHERE id = ANY (ARRAY(
    SELECT o.id FROM objects o WHERE o.id = ANY (@ids) AND o.dirty_at IS NULL FOR NO KEY UPDATE SKIP LOCKED))

-- name: objects_close
-- See schema/functions/objects/objects_close.sql.
SELECT objects_close(@ids, @delay)

-- name: objects_due
-- Up to @limit closed objects that may be deleted. A restored dump has none, nor has a clone that receives its
-- source's lineage. A database without authority has only those of its own generation. Index: objects_closed.
WITH own AS MATERIALIZED (
    SELECT (s.lineage->>'Generation')::uuid AS generation, (s.lineage->>'Authority')::boolean AS authority
      FROM object_store s, cluster c, epoch_marker WHERE s.home = object_store_home() AND (s.lineage->>'Epoch')::integer = c.epoch
)
SELECT o.id, o.delete_at FROM objects o
 WHERE o.delete_at <= now() AND ((SELECT authority FROM own) OR o.generation = (SELECT generation FROM own))
   AND (o.closed_lsn > (SELECT lsn FROM slowest_standby())) IS NOT TRUE
 ORDER BY o.delete_at LIMIT @limit

-- name: objects_forget
-- Deletes the rows of the deleted objects @ids, unless their deletion was postponed beyond @due.
-- Index: objects_pkey.
DELETE FROM objects WHERE id = ANY (ARRAY(
    SELECT o.id FROM objects o WHERE o.id = ANY (@ids) AND (o.delete_at <= @due) IS TRUE FOR UPDATE SKIP LOCKED))

-- name: object_segments
-- Up to @limit rows that refer to object @id, after the key (@partition, @end, @dead). Indexes: the primary keys.
SELECT r.partition_id, r.end_offset, r.dead,
       CASE WHEN r.dead THEN (SELECT x.data FROM dead_segments x WHERE x.partition_id = r.partition_id AND x.end_offset = r.end_offset)
                        ELSE (SELECT x.data FROM log_segments x WHERE x.partition_id = r.partition_id AND x.end_offset = r.end_offset) END
  FROM object_references r
 WHERE r.object_id = @id AND (r.partition_id, r.end_offset, r.dead) > (@partition, @end, @dead)
 ORDER BY r.partition_id, r.end_offset, r.dead LIMIT @limit

-- name: segments_relocate
-- See schema/functions/objects/segments_relocate.sql.
SELECT segments_relocate(@partition, @end, @dead, @was, @data)

-- name: references_after
-- The references of the @limit segments of @partition that follow @offset. Index: log_segments_pkey.
SELECT CASE WHEN substr(x.header, 1, 2) = '\x0301' THEN x.data END FROM log_segments x
 WHERE x.partition_id = @partition AND x.end_offset > @offset ORDER BY x.end_offset LIMIT @limit

-- name: object_store_read
-- The cluster's object store, as JSON with the field names of store.ObjectStoreState. A
-- broker is live if it sent a heartbeat in the last @dead_ms milliseconds.
SELECT json_build_object('Cluster', c.cluster_id, 'Store', s.store_id, 'Owner', s.owner, 'Location', s.location,
           'Recorded', s.confirmed, 'Restored', s.home <> object_store_home(),
           'BrokersWithout', (SELECT count(*) FROM current_brokers b WHERE 'object_store' <> ALL (b.functions)
                                 AND abs(extract(epoch FROM clock_timestamp() - b.heartbeat_at)) * 1000 < @dead_ms::bigint))
  FROM cluster c LEFT JOIN object_store s ON true

-- name: object_store_propose
-- Proposes @location as the object store, unless a store is confirmed. Brokers with the
-- same location get the same ids, so they write the same marker.
INSERT INTO object_store AS s VALUES (true, @location, gen_random_uuid(), gen_random_uuid(), object_store_home(), false, '{}')
    ON CONFLICT (one) DO UPDATE
   SET location = EXCLUDED.location, home = EXCLUDED.home, lineage = EXCLUDED.lineage,
       store_id = CASE WHEN s.location = EXCLUDED.location THEN s.store_id ELSE EXCLUDED.store_id END
 WHERE NOT s.confirmed
RETURNING s.store_id, s.owner

-- name: object_store_confirm
-- Records the store at @location, whose marker has store id @store and @owner, unless a store is
-- confirmed. A database that did not propose this store must adopt it before it may write.
INSERT INTO object_store AS s VALUES (true, @location, @store, @owner, '', true)
    ON CONFLICT (one) DO UPDATE
   SET location = @location, store_id = @store, owner = @owner, confirmed = true, home = CASE WHEN s.store_id = @store THEN s.home ELSE '' END
 WHERE NOT s.confirmed
RETURNING true

-- name: object_store_adopt
-- Makes this database the owner of its store, now at @location, and returns the new owner id. The WAL
-- positions of closed objects may be those of another server. Index: objects_closed.
WITH positions AS (
    UPDATE objects SET closed_lsn = (SELECT object_wal_position()) WHERE delete_at IS NOT NULL
)
UPDATE object_store SET location = @location, owner = gen_random_uuid(), home = object_store_home(), lineage = '{}' RETURNING owner

-- name: object_lineage_read
-- The state that package lineage needs, in the order of lineageRow.
SELECT s.lineage::text, s.owner, c.epoch, clock_timestamp() FROM object_store s, cluster c

-- name: object_lineage_write
-- Replaces lineage @old with @new, if the owner is still @owner and the database epoch @epoch.
UPDATE object_store SET lineage = @new::text::jsonb
 WHERE lineage IS NOT DISTINCT FROM @old::text::jsonb AND owner = @owner AND (SELECT epoch FROM cluster) = @epoch AND home = object_store_home()
RETURNING true

-- name: objects_lower_positions
-- Lowers the WAL positions that this server has not reached. They are those of a clone's source, and
-- standbys would hold their objects back. Locks: those rows, skipped if locked. Index: objects_closed.
UPDATE objects SET closed_lsn = (SELECT object_wal_position())
 WHERE id = ANY (ARRAY(SELECT id FROM objects WHERE delete_at IS NOT NULL AND closed_lsn > (SELECT object_wal_position()) FOR NO KEY UPDATE SKIP LOCKED))

-- name: object_newest_inherited
-- The newest object from before the first one that has a generation. It runs once, and scans all objects.
SELECT o.id FROM objects o
 WHERE (o.id >= (SELECT x.id FROM objects x WHERE x.generation IS NOT NULL ORDER BY x.id LIMIT 1)) IS NOT TRUE
 ORDER BY o.id DESC LIMIT 1

-- name: objects_held
-- What holds deletion back, as JSON with the field names of store.ObjectDeletion. All objects are
-- scanned only if the store is lost. Indexes: objects_closed, objects_pkey, object_references_pkey.
WITH own AS MATERIALIZED (
    SELECT (s.lineage->>'Generation')::uuid AS generation, (s.lineage->>'Lost')::boolean IS TRUE AS lost,
           (s.home = object_store_home() AND (s.lineage->>'Epoch')::integer = c.epoch AND (s.lineage->>'Authority')::boolean) IS TRUE AS authority,
           b.name AS standby, b.lsn
      FROM cluster c LEFT JOIN object_store s ON true, slowest_standby() b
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

-- name: objects_unknown
-- Those of the objects @ids that have no row. Index: objects_pkey.
SELECT u.id FROM unnest(@ids::uuid[]) u(id) WHERE (SELECT true FROM objects o WHERE o.id = u.id) IS NULL
