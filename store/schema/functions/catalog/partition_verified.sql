-- partition_verified returns one row with p_id, if that is the partition p_name of the topic p_topic.
-- Otherwise the row has -p_id, which an append treats as a deleted partition. A zero p_topic is not checked.
--
-- A sequence can issue an id again after commits were lost. A new database epoch should prevent that, but
-- this check does not depend on it. It needs no lock, because a partition keeps its queue and name.
--
-- The function sets no search_path, so that PostgreSQL inlines it into the calling statement.
--
-- Locks: none. Indexes: the primary keys.
CREATE FUNCTION partition_verified(p_id bigint, p_topic uuid, p_name text) RETURNS TABLE (id bigint)
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT CASE WHEN p_topic = '00000000-0000-0000-0000-000000000000' OR (
                    SELECT p.name = p_name AND (SELECT q.topic_id FROM queues q WHERE q.id = p.queue_id) = p_topic
                      FROM log_partitions p WHERE p.id = p_id)
                THEN p_id ELSE -p_id END
$$;
