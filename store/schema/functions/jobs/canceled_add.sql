-- canceled_add records that the leases or members p_holders may still send an ack for the canceled jobs at p_offsets. It leaves
-- out a job whose holder is null. p_ids has the message ids, or null where the caller does not know one.
--
-- Locks: expired rows of canceled_deliveries, skipped if locked. The caller holds the group's lock of the partition.
-- Indexes: canceled_deliveries_expiry and the primary key.
CREATE FUNCTION canceled_add(p_partition bigint, p_group text, p_offsets bigint[], p_holders text[], p_ids bytea[]) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    DELETE FROM canceled_deliveries d WHERE d.ctid = ANY (ARRAY(
        SELECT x.ctid FROM canceled_deliveries x WHERE x.canceled_at < now() - interval '1 day'
         ORDER BY x.canceled_at LIMIT 1000 FOR UPDATE SKIP LOCKED));
    INSERT INTO canceled_deliveries (holder, partition_id, group_name, record_offset, message_id)
    SELECT u.holder, p_partition, p_group, u.o, COALESCE(u.id, '') FROM unnest(p_offsets, p_holders, p_ids) u(o, holder, id) WHERE u.holder IS NOT NULL
        ON CONFLICT DO NOTHING;
END
$$;
