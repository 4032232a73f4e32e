-- canceled_forget deletes the rows of canceled_deliveries for which a holder has sent its acks. Its next
-- ack of such an id is then meant for another copy.
--
-- Locks: those rows. The caller holds the cursor or that of share_lock. Index: canceled_deliveries_pkey.
CREATE FUNCTION canceled_forget(p_holder text, p_partition bigint, p_group text, p_offsets bigint[]) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    DELETE FROM canceled_deliveries d
     WHERE d.holder = p_holder AND d.partition_id = p_partition AND d.group_name = p_group AND d.record_offset = ANY (p_offsets);
END
$$;
