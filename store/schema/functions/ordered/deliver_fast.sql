-- deliver_fast runs acks_fast and then claims_fast, so that a claim can take the partition
-- that an ack has freed. The first row holds the result of the acks, if there are any.
--
-- Locks: those of cursors_create, which may wait and so comes first; then those of the two
-- functions, which wait only for the call's advisory lock. Index: cursors_pkey.
CREATE FUNCTION deliver_fast(
    p_call uuid, p_ack_group text[], p_ack_partition bigint[], p_ack_lease uuid[], p_first bigint[], p_last bigint[],
    p_group text[], p_partition bigint[], p_lease uuid[], p_lease_ms bigint[], p_batch integer[], p_bytes bigint[],
    p_held_base bigint[], p_held_end bigint[], p_held_size integer[], p_rated integer[],
    p_new integer[]  -- the claims, from 1, that may lack their cursor
) RETURNS TABLE (
    acked jsonb, claim integer, lease_ms bigint, next_offset bigint, lease_end bigint, last_stable bigint,
    end_offset bigint, base_offset bigint, created_at timestamptz, max_timestamp bigint,
    leader_epoch integer, records integer, size integer, header bytea, data bytea
)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    IF p_new <> '{}' THEN
        IF EXISTS (SELECT FROM unnest(p_new) i
                    WHERE (SELECT true FROM cursors c WHERE c.partition_id = p_partition[i] AND c.group_name = p_group[i]) IS NULL) THEN
            PERFORM cursors_create(p_group, p_partition, p_lease, p_batch, p_bytes);
        END IF;
    END IF;
    IF p_ack_partition <> '{}' THEN
        acked := acks_fast(p_call, p_ack_group, p_ack_partition, p_ack_lease, p_first, p_last);
        RETURN NEXT;
    END IF;
    IF p_partition <> '{}' THEN
        RETURN QUERY SELECT NULL::jsonb, c.*
          FROM claims_fast(p_group, p_partition, p_lease, p_lease_ms, p_batch, p_bytes, p_held_base, p_held_end, p_held_size, p_rated) c;
    END IF;
END
$$;
