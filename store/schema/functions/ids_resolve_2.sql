-- ids_resolve_2 is ids_resolve_1 without the records of aborted transactions, whose ids are usually
-- stored again.
--
-- Locks: none. Indexes: those of ids_resolve_1 and record_holder_1.
CREATE FUNCTION ids_resolve_2(p_partition bigint, p_from bigint, p_hashes uuid[], p_uid_hi bigint[], p_uid_lo bigint[])
RETURNS TABLE (i integer, off bigint)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_abort CONSTANT bigint := (SELECT t.last_abort FROM log_txns t WHERE t.partition_id = p_partition ORDER BY t.end_offset DESC LIMIT 1);
BEGIN
    FOR i, off IN SELECT r.i, r.off FROM ids_resolve_1(p_partition, p_from, p_hashes, p_uid_hi, p_uid_lo) r LOOP
        WHILE i > 0 AND off < v_abort AND record_holder_1(p_partition, off, NULL) = -1 LOOP
            off := (SELECT r.off FROM ids_resolve_1(p_partition, ids_resolve_2.off + 1, p_hashes[ids_resolve_2.i : ids_resolve_2.i], '{}', '{}') r);
        END LOOP;
        IF off IS NOT NULL THEN
            RETURN NEXT;
        END IF;
    END LOOP;
END
$$;
