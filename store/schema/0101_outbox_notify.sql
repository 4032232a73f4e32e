-- A transaction that has pushed from SQL wakes the broker when it commits. PostgreSQL serializes the commits that
-- notify, so only one transaction at a time does, and none while the broker polls under load. The poll finds the rest.
--
-- A deferred trigger would take its turn only at the commit. But creating one waits for every transaction that has pushed.

-- Makes this transaction notify the broker, if that harms nobody. It tries once for each transaction.
-- It runs with its caller's search_path, as outbox_insert does.
--
-- Locks: two advisory locks whose first key is the oid of outbox_pending. Nobody waits for them.
CREATE FUNCTION outbox_notify() RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
AS $$
DECLARE
    c_notifying CONSTANT integer := 1;  -- the transaction that notifies holds this lock
    c_muted     CONSTANT integer := 2;  -- a broker holds this one while it wants no notifications
    c_table     CONSTANT oid := 'outbox_pending'::regclass;
    v_tried     text := current_setting('queen.outbox_notify_tried', true);
BEGIN
    -- A transaction that has notified cannot be prepared. Its commit also waits for those of other programs that notify. That must
    -- neither run into its lock timeout, nor make it wait for a disk or standby that it has chosen not to wait for.
    IF v_tried = c_table::text OR current_setting('max_prepared_transactions') <> '0'
       OR current_setting('lock_timeout') <> '0' OR current_setting('synchronous_commit') IN ('off', 'local') THEN
        RETURN;
    END IF;
    v_tried := set_config('queen.outbox_notify_tried', c_table::text, true);
    BEGIN
        -- The first lock is released at once, so that overlapping transactions cannot keep the broker from taking it.
        -- A listener that does not read keeps PostgreSQL from emptying its queue of notifications, and a full queue would fail the commit.
        IF pg_try_advisory_lock_shared(c_table::integer, c_muted) AND pg_advisory_unlock_shared(c_table::integer, c_muted)
           AND pg_try_advisory_xact_lock(c_table::integer, c_notifying) AND pg_notification_queue_usage() < 0.001 THEN
            PERFORM pg_notify('queen_outbox_' || c_table::text, '');
        END IF;
    EXCEPTION WHEN insufficient_privilege OR feature_not_supported THEN
        NULL;  -- the server denies one of these functions
    END;
END
$$;

-- Validates a message as the broker does, and inserts it. It runs with its caller's search_path, which the public functions have set.
CREATE OR REPLACE FUNCTION outbox_insert(p_queue text, p_payload bytea, p_id text, p_partition text, p_key bytea, p_headers jsonb) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
AS $$
DECLARE
    v_overhead integer := COALESCE(headers_overhead(p_headers), 0);
    v_headers  jsonb := message_check(p_queue, p_id, p_partition, p_headers);
    v_size     bigint := 32::bigint + COALESCE(octet_length(p_payload), 0) + COALESCE(octet_length(p_key), 0)
                         + COALESCE(octet_length(p_id), 0) + COALESCE(octet_length(v_headers::text), 0);
BEGIN
    PERFORM push_target_check(p_queue), message_admit(p_queue, p_partition, convert_to(p_id, 'UTF8'::name), p_key, v_headers, octet_length(p_payload)), outbox_notify();
    INSERT INTO outbox_pending (size, queue, partition_name, transaction_id, key, headers, payload)
    VALUES (v_size + v_overhead, p_queue, p_partition, p_id, p_key, v_headers, p_payload);
END
$$;
