-- partitions_insert_1 creates the named partitions of an HTTP queue that are missing, and returns
-- their ids. They get the next numbers, in the order of the names. The caller must then call
-- partitions_announce_1.
--
-- Locks: the caller holds the queue's row, from an earlier statement.
-- Indexes: log_partitions_queue_id_name_key, log_partitions_queue_id_number_key.
CREATE FUNCTION partitions_insert_1(p_queue bigint, p_names text[]) RETURNS bigint[]
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_ids bigint[];
BEGIN
    WITH added AS (
        INSERT INTO log_partitions (queue_id, number, name)
        SELECT p_queue, (SELECT c.partitions FROM partition_count_1(p_queue) c) + row_number() OVER (ORDER BY n.i) - 1, n.name
          FROM (SELECT u.name, min(u.i) AS i FROM unnest(p_names) WITH ORDINALITY u(name, i) GROUP BY u.name) n
         WHERE (SELECT true FROM log_partitions x WHERE x.queue_id = p_queue AND x.name = n.name) IS NULL
         ORDER BY n.i
        RETURNING id
    )
    SELECT COALESCE(array_agg(a.id), '{}') INTO v_ids FROM added a;
    RETURN v_ids;
END
$$;
