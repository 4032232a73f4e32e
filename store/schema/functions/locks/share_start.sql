-- share_start creates a group's missing state in partitions of one queue, at the start of its subscription.
-- It does nothing if the subscription is locked, is not of the kind p_kind, or starts in the future.
--
-- Locks: the subscription (shared, skipped if locked), then new rows of share_partitions in ascending partition.
-- Indexes: the primary keys.
CREATE FUNCTION share_start(p_queue bigint, p_group text, p_kind text, p_partitions bigint[]) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_since timestamptz;
BEGIN
    SELECT b.created_at INTO v_since FROM subscriptions b
     WHERE b.queue_id = p_queue AND b.group_name = p_group AND b.kind = p_kind AND (SELECT q.deleted_at IS NULL FROM queues q WHERE q.id = p_queue)
       FOR KEY SHARE SKIP LOCKED;
    IF NOT FOUND OR v_since > clock_timestamp() THEN
        RETURN;
    END IF;
    WITH created AS (
        INSERT INTO share_partitions (partition_id, group_name, queue_id)
        SELECT u.id, p_group, p_queue FROM unnest(p_partitions) u(id)
         WHERE (SELECT p.queue_id FROM log_partitions p WHERE p.id = u.id) = p_queue ORDER BY u.id
            ON CONFLICT DO NOTHING
        RETURNING partition_id
    )
    INSERT INTO share_progress (partition_id, group_name, next_offset, start_offset)
    SELECT c.partition_id, p_group, n.next, n.next FROM created c
     CROSS JOIN LATERAL (SELECT GREATEST(p.start_offset, CASE WHEN v_since > '-infinity' THEN first_after(p.id, v_since) END) AS next
                           FROM log_partitions p WHERE p.id = c.partition_id LIMIT 1) n;
END
$$;
