-- queue_json_1 completes the JSON form of a row of queues with the current partition count. It
-- returns any other value unchanged.
--
-- Locks: none. Indexes: those of partition_count_1.
CREATE FUNCTION queue_json_1(p_row jsonb) RETURNS jsonb
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    IF (p_row -> 'partitions')::integer >= 1000 THEN
        RETURN p_row || jsonb_build_object('partitions', GREATEST((p_row -> 'partitions')::integer,
                                           (SELECT c.partitions FROM partition_count_1((p_row -> 'id')::bigint) c)));
    END IF;
    RETURN p_row;
END
$$;
