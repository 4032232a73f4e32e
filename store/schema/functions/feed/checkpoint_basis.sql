-- checkpoint_basis returns what a group's checkpoint depends on besides the log and its offsets.
-- When that changes, any partition may have become due, or transaction ids have lost their order:
--   - the version of the subscription, which places the group where it has no offset;
--   - the queue's delivery delay, and its rate for each partition;
--   - the identity of the database, which a restored dump does not keep. After a restart, a
--     failover or a physical restore, new ids are above those that a stored checkpoint has passed.
-- It returns no row unless the queue exists and the group pops from it over HTTP.
--
-- The function sets no search_path, so that PostgreSQL inlines it into the calling statement.
--
-- Locks: none. Indexes: the primary keys.
CREATE FUNCTION checkpoint_basis(p_queue bigint, p_group text) RETURNS TABLE (basis text)
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT concat_ws(' ', b.version, q.delay_seconds, NULLIF(q.partition_rate, 0), NULLIF(q.partition_rate_seconds, 0),
                     (SELECT concat_ws(' ', c.system_identifier, c.home) FROM cluster c))
      FROM basis_version(p_queue, p_group) b,
           (SELECT x.delay_seconds, x.partition_rate, x.partition_rate_seconds, x.deleted_at FROM queues x WHERE x.id = p_queue LIMIT 1) q
     WHERE b.kind <> 'share' AND q.deleted_at IS NULL
$$;
