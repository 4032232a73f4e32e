-- share_purge is share_purge_base, once keys_backlog_drop has nothing left to do in its next partitions.
--
-- Locks: those of one of the two. Indexes: those of share_purge_base.
CREATE FUNCTION share_purge(p_rows integer) RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    c_all CONSTANT bigint := 9223372036854775807;
    k     record;
BEGIN
    SELECT array_agg(u.partition_id) AS partitions, array_agg(u.group_name) AS groups, array_agg(c_all) AS before INTO k
      FROM (SELECT p.* FROM queues q
             CROSS JOIN LATERAL (SELECT x.partition_id, x.group_name FROM share_partitions x WHERE x.queue_id = q.id OFFSET 0) p
             WHERE q.deleted_at IS NOT NULL LIMIT p_rows) u;
    RETURN CASE WHEN keys_backlog_drop(k.partitions, k.groups, k.before) THEN true ELSE share_purge_base(p_rows) END;
END
$$;
