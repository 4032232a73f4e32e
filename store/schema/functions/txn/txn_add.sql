-- txn_add adds partitions or a group to a Kafka transaction, and begins it if necessary.
-- It is idempotent. It returns 'ok', or writes nothing and returns 'limit' or a result of
-- txn_refusal.
--
-- Locks: the transactional id. Indexes: transactional_ids_pkey, transaction_partitions_pkey.
CREATE FUNCTION txn_add(
    p_id         bytea,
    p_producer   bigint,
    p_epoch      smallint,
    p_serial     bigint,    -- null under transaction version 2, where the epoch identifies the transaction
    p_partitions bigint[],  -- or null
    p_group      text,      -- or null
    p_limit      integer,   -- partitions per transaction; a tenth as many groups are allowed
    p_durable    boolean    -- false if nothing is acknowledged before a later commit
) RETURNS text
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_txn     transactional_ids;
    v_refusal text;
    v_begins  boolean;
    v_serial  bigint;
    v_groups  text[];
BEGIN
    SELECT t.* INTO v_txn FROM transactional_ids t WHERE t.id = p_id FOR NO KEY UPDATE;
    v_refusal := txn_refusal(v_txn, p_producer, p_epoch, p_serial);
    IF v_refusal IS NOT NULL THEN
        RETURN v_refusal;
    END IF;
    v_begins := v_txn.state <> 'Ongoing';
    v_serial := v_txn.serial + v_begins::integer;
    v_groups := CASE WHEN p_group IS NULL OR p_group = ANY (v_txn.groups) THEN v_txn.groups ELSE v_txn.groups || p_group END;
    IF cardinality(v_groups) > p_limit / 10 THEN
        RETURN 'limit';
    END IF;
    IF p_partitions IS NOT NULL THEN
        IF NOT v_begins OR cardinality(p_partitions) > p_limit THEN
            IF (SELECT count(*) FROM (SELECT x.partition_id FROM transaction_partitions x WHERE x.producer_id = p_producer AND x.serial = v_serial
                                      UNION SELECT unnest(p_partitions)) u) > p_limit THEN
                RETURN 'limit';
            END IF;
        END IF;
        IF v_begins THEN
            -- A new serial has no rows. ON CONFLICT would cost a lookup and a WAL record for each.
            INSERT INTO transaction_partitions (producer_id, serial, partition_id)
            SELECT p_producer, v_serial, u.id FROM unnest(p_partitions) u(id) GROUP BY u.id;
        ELSE
            INSERT INTO transaction_partitions (producer_id, serial, partition_id)
            SELECT p_producer, v_serial, unnest(p_partitions) ON CONFLICT DO NOTHING;
        END IF;
    END IF;
    IF v_begins THEN
        UPDATE transactional_ids t
           SET state = 'Ongoing', serial = v_serial, v2 = p_serial IS NULL, groups = v_groups,
               previous_id = -1, previous_epoch = -1, started_at = clock_timestamp()
         WHERE t.id = p_id;
    ELSIF cardinality(v_groups) > cardinality(v_txn.groups) THEN
        UPDATE transactional_ids t SET groups = v_groups WHERE t.id = p_id;
    END IF;
    IF NOT p_durable THEN
        PERFORM set_config('synchronous_commit', 'off', true);
    END IF;
    RETURN 'ok';
END
$$;
