-- segments_purge deletes segments that lie wholly below their partition's log start. It stops after p_rows segments or p_bytes
-- bytes, because PostgreSQL deletes each TOAST chunk as a row of its own. It returns their number, and whether more remain.
--
-- Locks: the deleted segments. The partition needs no lock, because reads below the log start are refused.
-- Indexes: log_partitions_pkey, log_segments_pkey.
CREATE FUNCTION segments_purge(p_partition bigint, p_rows integer, p_bytes bigint, OUT deleted integer, OUT more boolean)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_start bigint;
    v_to    bigint;
BEGIN
    SELECT start_offset INTO v_start FROM log_partitions WHERE id = p_partition;
    SELECT max(x.end_offset) INTO v_to
      FROM (SELECT y.end_offset, sum(y.size) OVER (ORDER BY y.end_offset) - y.size AS before
              FROM (SELECT end_offset, size FROM log_segments
                     WHERE partition_id = p_partition AND end_offset < v_start
                     ORDER BY end_offset LIMIT p_rows) y) x
     WHERE x.before < p_bytes;
    DELETE FROM log_segments WHERE partition_id = p_partition AND end_offset <= v_to;
    GET DIAGNOSTICS deleted = ROW_COUNT;
    more := EXISTS (SELECT FROM log_segments
                     WHERE partition_id = p_partition AND end_offset > v_to AND end_offset < v_start);
END
$$;
