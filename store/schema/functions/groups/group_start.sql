-- group_start returns one row with the offset at which a group started in a partition of p_queue, or would start. The group has
-- run none of the stored messages below it. It says nothing about deleted messages; log_removals does.
--
-- The function sets no search_path, so that PostgreSQL inlines it into the calling statement.
--
-- Locks: none. Indexes: the primary keys.
CREATE FUNCTION group_start(p_queue bigint, p_partition bigint, p_group text) RETURNS TABLE (start_offset bigint)
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT COALESCE((SELECT k.start_offset FROM group_skips k WHERE k.group_name = p_group AND k.partition_id = p_partition),
                    (SELECT first_after(p_partition, b.created_at) FROM subscriptions b
                      WHERE b.queue_id = p_queue AND b.group_name = p_group AND b.created_at > '-infinity'), 0)
$$;
