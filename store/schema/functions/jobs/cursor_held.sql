-- cursor_held returns the ascending offsets of the stored jobs that an ordered group holds in a partition. It is
-- valid only if not_before of the cursor is infinity.
--
-- Locks: none. Indexes: the primary keys.
CREATE FUNCTION cursor_held(p_partition bigint, p_group text) RETURNS bigint[]
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    RETURN ARRAY(SELECT r.record_offset FROM retries r
                  WHERE r.partition_id = p_partition AND r.group_name = p_group AND r.held
                    AND r.record_offset >= (SELECT p.start_offset FROM log_partitions p WHERE p.id = p_partition)
                  ORDER BY r.record_offset);
END
$$;
