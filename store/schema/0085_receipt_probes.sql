-- A refusal of complete no longer reads job_receipts. At SERIALIZABLE, that read took a predicate lock, which outlasts a rollback
-- to a savepoint. Until the refused transaction ended, the receipts of other jobs could then cause serialization failures.

-- Returns own if this transaction has inserted one of the receipts, all if other transactions have committed them all, and
-- otherwise missing. With p_first_missing, it stops at the first receipt that is missing.
--
-- It finds a receipt by inserting it and rolling that back, because the check of a unique index takes no predicate lock.
-- Locks: each receipt in turn, until its probe has ended.
CREATE FUNCTION receipts_probe(p_receipts job_receipts[], p_first_missing boolean) RETURNS text
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
AS $$
DECLARE
    c_wait CONSTANT text := '100ms';  -- enough for a broker that is marking the receipt
    v_found text := CASE WHEN p_receipts IS NULL THEN 'missing' ELSE 'all' END;
    v_probe text;
    r       job_receipts;
BEGIN
    FOREACH r IN ARRAY COALESCE(p_receipts, '{}') LOOP
        BEGIN
            v_probe := receipts_insert(ARRAY[r], c_wait);
            IF v_probe = 'taken' THEN
                BEGIN
                    PERFORM set_config('lock_timeout', c_wait, true);
                    INSERT INTO job_receipts AS x (partition_id, group_name, record_offset, generation)
                    VALUES (r.partition_id, r.group_name, r.record_offset, r.generation)
                        ON CONFLICT ON CONSTRAINT job_receipts_pkey DO UPDATE SET xact = x.xact WHERE x.xact = excluded.xact;
                    v_probe := CASE WHEN FOUND THEN 'own' ELSE 'taken' END;
                EXCEPTION WHEN serialization_failure OR lock_not_available OR deadlock_detected THEN
                    NULL;  -- the receipt is newer than the snapshot, or another transaction has locked it, so it is not this one's
                END;
            END IF;
            RAISE SQLSTATE 'QJ000';
        EXCEPTION WHEN SQLSTATE 'QJ000' THEN
            NULL;  -- the rollback has also restored lock_timeout
        END;
        IF v_probe = 'own' THEN
            RETURN 'own';
        ELSIF v_probe <> 'taken' THEN
            v_found := 'missing';
            EXIT WHEN p_first_missing OR v_probe = 'open';
        END IF;
    END LOOP;
    RETURN v_found;
END
$$;

-- Completes jobs of one lease when the caller's transaction commits, or raises an error. The planner settings are those of a broker.
CREATE OR REPLACE FUNCTION complete_batch(lease_id text, partition_ids bigint[], record_offsets bigint[]) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path FROM CURRENT
SET enable_seqscan = off
SET enable_bitmapscan = off
SET jit = off
SET plan_cache_mode = force_generic_plan
AS $$
DECLARE
    c_jobs_max CONSTANT integer := 10000;
    -- Receipts are kept for 15 minutes after their jobs have finished. An older snapshot could still show the lease.
    c_age_max  CONSTANT interval := '10 minutes';
    v_as_of    CONSTANT timestamptz := CASE WHEN current_setting('transaction_isolation') LIKE 'read %' THEN clock_timestamp() ELSE now() END;
    v_result   text := 'lost';
    v_jobs     text;
    v_found    text;
    k          record;
BEGIN
    IF (lease_id COLLATE "C" ~ '^[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}$') IS NOT TRUE THEN
        RAISE invalid_parameter_value USING MESSAGE = format('lease_id is %s, and must be the leaseId of the pop', COALESCE(to_json(left(lease_id, 80))::text, 'NULL')),
            HINT = 'A pop with autoAck has no lease, and queen work passes none with --result-queue.';
    ELSIF (array_ndims(partition_ids) = 1 AND array_ndims(record_offsets) = 1 AND cardinality(partition_ids) = cardinality(record_offsets)
           AND cardinality(partition_ids) <= c_jobs_max) IS NOT TRUE THEN
        RAISE invalid_parameter_value USING MESSAGE = format('partition_ids and record_offsets must be lists of the same length, with 1 to %s jobs', c_jobs_max);
    ELSIF array_position(partition_ids || record_offsets, NULL) IS NOT NULL THEN
        RAISE null_value_not_allowed USING MESSAGE = 'the partition id and the offset must not be NULL', HINT = 'Pass the partitionId and the offset of the popped message.';
    END IF;

    k := receipts_propose(lease_id::uuid, partition_ids, record_offsets, v_as_of);
    IF k.held THEN
        v_result := receipts_insert(k.receipts, '1s');
    END IF;
    IF v_result = 'stored' THEN
        IF clock_timestamp() - v_as_of > c_age_max THEN  -- after the insert, which may have waited
            RAISE SQLSTATE 'QJ004' USING MESSAGE = 'the transaction is too old to complete a job: its snapshot is from more than 10 minutes ago',
                HINT = 'Complete the job at the start of the transaction, or use READ COMMITTED.';
        END IF;
        -- The worker's ack follows the commit. If a crash lost only the commit, that ack would finish the job without its effect.
        IF current_setting('synchronous_commit') IN ('off', 'local') THEN
            PERFORM set_config('synchronous_commit', 'on', true);
        END IF;
        RETURN;
    END IF;

    -- A caller acknowledges the jobs after QJ002. So each must have a receipt, and none that this error would roll back.
    IF v_result <> 'open' THEN
        v_found := receipts_probe(k.receipts, v_result = 'lost');
    END IF;
    v_jobs := CASE cardinality(partition_ids) WHEN 1 THEN format('the job at offset %s of partition %s', record_offsets[array_lower(record_offsets, 1)], partition_ids[array_lower(partition_ids, 1)])
                   ELSE 'one of these jobs' END;
    IF v_found = 'own' THEN
        RAISE object_not_in_prerequisite_state USING MESSAGE = format('this transaction has already completed %s', v_jobs), HINT = 'Complete each job once.';
    ELSIF v_found = 'all' OR v_result = 'taken' AND cardinality(k.receipts) = 1 THEN
        RAISE SQLSTATE 'QJ002' USING MESSAGE = format('%s is already completed', CASE cardinality(partition_ids) WHEN 1 THEN v_jobs ELSE 'each of these jobs' END),
            HINT = 'Roll back, and acknowledge with the status completed.';
    ELSIF v_result = 'lost' THEN
        RAISE SQLSTATE 'QJ001' USING MESSAGE = format('lease %s does not hold %s', lease_id, v_jobs),
            DETAIL = 'The lease has ended, the job was acknowledged or canceled, or the transaction''s snapshot is older than the pop.',
            HINT = 'Roll back. An unfinished job will be delivered again. If this happens to every job, check that you pass its leaseId, partitionId and offset.';
    END IF;
    RAISE SQLSTATE 'QJ003' USING MESSAGE = format('another transaction %s %s', CASE v_result WHEN 'open' THEN 'is completing' ELSE 'has completed' END, v_jobs),
        HINT = 'Roll back, and acknowledge with the status postpone and a delay.';
END
$$;
