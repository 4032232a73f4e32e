-- outbox_claim locks outbox rows for an append, and returns the partitions to append to:
-- p_partitions, or none if another call has locked or deleted one of the rows. So each row
-- is published once, however many brokers try.
--
-- With p_wait, it also waits briefly for the partitions. A partition that another broker
-- writes to constantly would otherwise always be skipped.
--
-- Locks: outbox rows, skipped if locked; then partitions in ascending id.
-- Indexes: outbox_pending_pkey, log_partitions_pkey.
CREATE FUNCTION outbox_claim(p_rows bigint[], p_partitions bigint[], p_wait boolean) RETURNS bigint[]
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_locked  bigint;
    v_timeout text;
BEGIN
    PERFORM FROM outbox_pending o WHERE o.id = ANY (p_rows) FOR UPDATE SKIP LOCKED;
    GET DIAGNOSTICS v_locked = ROW_COUNT;
    IF v_locked < cardinality(p_rows) THEN
        RETURN '{}';
    END IF;
    IF p_wait THEN
        v_timeout := current_setting('lock_timeout');
        BEGIN
            SET LOCAL lock_timeout = '250ms';
            PERFORM FROM log_partitions p WHERE p.id = ANY (p_partitions) ORDER BY p.id FOR NO KEY UPDATE;
            PERFORM set_config('lock_timeout', v_timeout, true);
        EXCEPTION WHEN lock_not_available THEN
            NULL;  -- the append reports the partition as locked
        END;
    END IF;
    RETURN p_partitions;
END
$$;
