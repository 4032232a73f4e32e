-- topic_to_queue turns an auto-created topic that nobody has written or configured into a queue with
-- named partitions, and creates the partition p_name. It returns whether it did. p_topic has the options
-- of an auto-created topic, and p_options those of a new queue. A topic that has been given a dedup window,
-- as queue_configure does with an unused one, is converted too, and keeps its options.
--
-- The topic id and the numbered partitions stay, because Kafka clients may be reading them. The new
-- partition changes the count, so an append that a broker routed as for the topic is refused.
--
-- Locks: none if the topic is in use. Otherwise the queue's row, its partitions in ascending id, then
-- the cluster row. Indexes: those of topic_unused.
CREATE FUNCTION topic_to_queue(p_queue bigint, p_name text, p_topic jsonb, p_options jsonb) RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_queue queues;
BEGIN
    IF (SELECT q.window_from <> 'kafka' FROM queues q WHERE q.id = p_queue) THEN
        p_topic := NULL;
        p_options := '{}';
    END IF;
    IF NOT topic_unused(p_queue, p_topic) THEN
        RETURN false;
    END IF;
    PERFORM FROM queues q WHERE q.id = p_queue FOR NO KEY UPDATE;
    PERFORM FROM log_partitions p WHERE p.queue_id = p_queue ORDER BY p.id FOR NO KEY UPDATE;
    IF NOT topic_unused(p_queue, p_topic) THEN
        RETURN false;
    END IF;
    UPDATE queues q SET fixed = false, auto_created = false WHERE q.id = p_queue RETURNING q.* INTO v_queue;
    v_queue.configs := v_queue.configs - ARRAY(SELECT 'default:' || d.name FROM topic_defaults d);
    PERFORM queue_options_set(scope_default_apply(jsonb_populate_record(v_queue, p_options)));
    PERFORM partitions_ensure(v_queue.name, ARRAY[p_name]);
    RETURN true;
END
$$;
