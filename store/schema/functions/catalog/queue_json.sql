-- queue_json completes the JSON form of a row of queues with the current count of its partition
-- numbers, and of those that are free. It returns any other value unchanged.
--
-- Locks: none. Indexes: partition_floors_pkey and those of partition_count.
CREATE FUNCTION queue_json(p_row jsonb) RETURNS jsonb
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_id CONSTANT bigint := p_row -> 'id';
BEGIN
    IF (p_row -> 'partitions')::integer >= 1000 THEN
        p_row := p_row || jsonb_build_object('partitions', GREATEST((p_row -> 'partitions')::integer, (SELECT c.partitions FROM partition_count(v_id) c)));
    END IF;
    IF p_row -> 'fixed' = 'false' THEN
        RETURN p_row || COALESCE((SELECT jsonb_build_object('free_numbers', f.freed - f.reused) FROM partition_floors f
                                   WHERE f.queue_id = v_id ORDER BY f.freed DESC, f.reused DESC LIMIT 1), '{}');
    END IF;
    RETURN p_row;
END
$$;
