-- Completing a job in an application's transaction. See docs/complete.md, and the page of the subject receipts for the design.
--
-- As in 0013_outbox.sql, a later migration must replace these functions in place.

-- The primary key decides which attempt commits. A foreign key would lock a broker's row until the application commits.
CREATE TABLE job_receipts (
    partition_id bigint NOT NULL,
    record_offset bigint NOT NULL,
    -- The top-level transaction, by which the sweep finds rows that commit late. It means nothing in another database epoch.
    xact bigint NOT NULL DEFAULT pg_current_xact_id()::text::bigint,
    settled_at timestamptz,  -- when a broker saw that the job was finished
    generation integer NOT NULL,  -- see job_generations
    group_name text COLLATE "C" NOT NULL,
    holder text COLLATE "C",  -- of the row in canceled_deliveries that the sweep has added for the job
    PRIMARY KEY (partition_id, group_name, record_offset, generation)
);
CREATE INDEX job_receipts_new ON job_receipts (xact) WHERE settled_at IS NULL;
-- The condition keeps a lookup by key off this index while the table is small.
CREATE INDEX job_receipts_settled ON job_receipts (settled_at) WHERE settled_at > '-infinity';

-- A row applies from its offset up to that of the next row. Below the first row, the generation is 0.
CREATE TABLE job_generations (
    partition_id bigint NOT NULL,
    group_name text COLLATE "C" NOT NULL,
    first_offset bigint NOT NULL,
    generation integer NOT NULL,
    PRIMARY KEY (partition_id, group_name, first_offset)
);

-- Returns one row: the generation in which a job's receipt counts. PostgreSQL inlines it, and job_receipt too.
CREATE FUNCTION job_generation(p_partition bigint, p_group text, p_offset bigint) RETURNS TABLE (generation integer)
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT COALESCE((SELECT g.generation FROM job_generations g
                      WHERE g.partition_id = p_partition AND g.group_name = p_group AND g.first_offset <= p_offset
                      ORDER BY g.first_offset DESC LIMIT 1), 0)
$$;

-- Returns the receipt that counts for a job, if it has one.
CREATE FUNCTION job_receipt(p_partition bigint, p_group text, p_offset bigint) RETURNS SETOF job_receipts
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT r.* FROM (SELECT x.* FROM job_receipts x WHERE x.partition_id = p_partition AND x.group_name = p_group AND x.record_offset = p_offset
                      ORDER BY x.generation DESC LIMIT 1) r
     WHERE r.generation = (SELECT g.generation FROM job_generation(p_partition, p_group, p_offset) g)
$$;

-- Lets a group's jobs from an offset on commit again, by giving them a new generation. A group without receipts there needs none.
-- The caller holds the group's cursor or record locks.
CREATE FUNCTION receipts_void(p_partition bigint, p_group text, p_from bigint) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_generation integer;
BEGIN
    PERFORM FROM job_receipts r WHERE r.partition_id = p_partition AND r.group_name = p_group AND r.record_offset >= p_from
      ORDER BY r.record_offset DESC LIMIT 1;
    IF FOUND AND EXISTS (SELECT FROM log_partitions p WHERE p.id = p_partition) THEN
        SELECT g.generation + 1 INTO v_generation FROM job_generation(p_partition, p_group, 9223372036854775807) g;
        DELETE FROM job_generations g WHERE g.partition_id = p_partition AND g.group_name = p_group AND g.first_offset >= p_from;
        INSERT INTO job_generations VALUES (p_partition, p_group, p_from, v_generation);
    END IF;
END
$$;

-- A group that is moved or deleted runs the jobs from its new offset on again, including those that it had skipped.
CREATE OR REPLACE FUNCTION delete_reset_outcomes() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    DELETE FROM job_outcomes o
     WHERE o.partition_id = OLD.partition_id AND o.record_offset >= COALESCE(NEW.next_offset, 0) AND o.group_name = OLD.group_name;
    IF TG_OP = 'DELETE' THEN
        DELETE FROM replayed_ids r WHERE r.partition_id = OLD.partition_id AND r.group_name = OLD.group_name;
        DELETE FROM group_skips k WHERE k.partition_id = OLD.partition_id AND k.group_name = OLD.group_name;
        -- A conversion has already stored the other kind of state, and keeps the receipts.
        PERFORM receipts_void(OLD.partition_id, OLD.group_name, 0)
          WHERE NOT EXISTS (SELECT FROM cursors c WHERE c.partition_id = OLD.partition_id AND c.group_name = OLD.group_name)
            AND NOT EXISTS (SELECT FROM share_progress s WHERE s.partition_id = OLD.partition_id AND s.group_name = OLD.group_name);
        RETURN NULL;
    ELSIF TG_OP = 'UPDATE' THEN
        PERFORM receipts_void(NEW.partition_id, NEW.group_name, NEW.next_offset);
    END IF;
    -- If the message at the new offset is or may become older than the subscription, the subscription's time no longer tells the start.
    INSERT INTO group_skips AS k (group_name, partition_id, start_offset)
    SELECT NEW.group_name, NEW.partition_id, NEW.next_offset FROM subscriptions b
     WHERE b.queue_id = (SELECT p.queue_id FROM log_partitions p WHERE p.id = NEW.partition_id) AND b.group_name = NEW.group_name
       AND CASE WHEN b.created_at > '-infinity' THEN b.created_at >= COALESCE((
               SELECT COALESCE(merged_time_at(s.merged_offsets, s.merged_times, NEW.next_offset), s.created_at) FROM log_segments s
                WHERE s.partition_id = NEW.partition_id AND s.end_offset >= NEW.next_offset ORDER BY s.end_offset LIMIT 1), clock_timestamp()) END
        ON CONFLICT (group_name, partition_id) DO UPDATE SET start_offset = EXCLUDED.start_offset WHERE k.start_offset IS NULL;
    UPDATE group_skips k SET start_offset = CASE WHEN k.start_offset > NEW.next_offset THEN NEW.next_offset ELSE k.start_offset END,
                             passed = k.passed * int8multirange(int8range(NULL, NEW.next_offset)), placed = false
     WHERE k.partition_id = NEW.partition_id AND k.group_name = NEW.group_name AND (k.placed OR GREATEST(k.start_offset, upper(k.passed)) > NEW.next_offset);
    RETURN NULL;
END
$$;

-- A job cannot be found once its message and its id are deleted, unless it is being replayed.
CREATE OR REPLACE FUNCTION delete_old_outcomes() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_before CONSTANT bigint := COALESCE(LEAST(NEW.start_offset, NEW.txns_start), 9223372036854775807);
    v_rows   CONSTANT integer := CASE WHEN TG_OP = 'UPDATE' THEN 10000 END;  -- appends wait for it
BEGIN
    DELETE FROM job_outcomes o WHERE o.ctid = ANY (ARRAY(
        SELECT x.ctid FROM job_outcomes x WHERE x.partition_id = OLD.id AND x.record_offset < v_before
         ORDER BY x.record_offset LIMIT v_rows FOR UPDATE SKIP LOCKED));
    DELETE FROM replayed_ids r WHERE r.ctid = ANY (ARRAY(
        SELECT x.ctid FROM replayed_ids x
         WHERE x.partition_id = OLD.id AND x.record_offset < v_before
           AND (SELECT true FROM dead_letters l
                 WHERE TG_OP = 'UPDATE' AND l.partition_id = x.partition_id AND l.group_name = x.group_name AND l.replay = 'pending'
                   AND l.record_offset BETWEEN x.record_offset AND x.record_offset ORDER BY l.record_offset LIMIT 1) IS NULL
         ORDER BY x.record_offset LIMIT v_rows FOR UPDATE SKIP LOCKED));
    DELETE FROM log_removals r WHERE r.partition_id = OLD.id AND r.next_offset <= v_before;
    IF TG_OP = 'DELETE' THEN
        DELETE FROM job_generations g WHERE g.ctid = ANY (ARRAY(SELECT x.ctid FROM job_generations x WHERE x.partition_id = OLD.id FOR UPDATE SKIP LOCKED));
    END IF;
    RETURN NULL;
END
$$;

-- The markers of grant_complete. See 0079_prefix_grants.sql.
CREATE FUNCTION complete_prefix_any() RETURNS text LANGUAGE sql IMMUTABLE AS $$SELECT ''$$;
CREATE FUNCTION complete_needs_prefix() RETURNS void LANGUAGE sql IMMUTABLE AS $$SELECT$$;

-- Returns the receipts that would complete the given jobs of a lease, in key order and without repeats. held is false unless
-- the lease holds them all. An old snapshot misses extensions, so the lease need only outlast p_as_of, which precedes the snapshot.
--
-- It reads from one snapshot. Its caller's transaction keeps no lock of a broker's table, which would delay migrations.
CREATE FUNCTION receipts_propose(p_lease uuid, p_partitions bigint[], p_offsets bigint[], p_as_of timestamptz, OUT receipts job_receipts[], OUT held boolean)
LANGUAGE plpgsql STABLE SECURITY INVOKER
AS $$
DECLARE
    v_parts   bigint[];
    v_queue   text;
    v_checked bigint;  -- the partition of v_queue
    v_held    boolean;
    r         job_receipts;
BEGIN
    SELECT l.group_name, l.partitions INTO r.group_name, v_parts FROM leases l WHERE l.id = p_lease;
    held := FOUND;
    FOR r.partition_id, r.record_offset IN SELECT DISTINCT u.p, u.o FROM unnest(p_partitions, p_offsets) u(p, o) WHERE held ORDER BY u.p, u.o LOOP
        IF r.partition_id IS DISTINCT FROM v_checked THEN
            SELECT CASE WHEN q.deleted_at IS NULL THEN q.name END INTO v_queue FROM queues q
             WHERE q.id = (SELECT p.queue_id FROM log_partitions p WHERE p.id = r.partition_id) AND r.partition_id = ANY (v_parts);
            IF v_queue IS NULL THEN
                SELECT NULL, false INTO receipts, held;
                EXIT;
            END IF;
            PERFORM prefix_check('complete', 'complete_prefix_any()', 'complete_needs_prefix()', 'complete the jobs of', v_queue);
            v_checked := r.partition_id;
        END IF;
        IF get_byte(uuid_send(p_lease), 6) >> 4 = 8 THEN  -- the UUID version of an unordered group's lease
            SELECT x.first_offset <= r.record_offset AND x.state = 'acquired' AND x.member = p_lease::text AND x.due_at > p_as_of INTO v_held
              FROM share_ranges x WHERE x.partition_id = r.partition_id AND x.group_name = r.group_name AND x.last_offset >= r.record_offset
             ORDER BY x.last_offset LIMIT 1;
        ELSE  -- the backward scan finds the newest version first
            SELECT c.lease_id = p_lease AND c.lease_until > p_as_of AND r.record_offset BETWEEN c.next_offset AND c.lease_end AND r.record_offset <> ALL (c.acked)
              INTO v_held FROM cursors c WHERE c.partition_id BETWEEN r.partition_id AND r.partition_id AND c.group_name = r.group_name
             ORDER BY c.partition_id DESC LIMIT 1;
        END IF;
        SELECT g.generation INTO r.generation FROM job_generation(r.partition_id, r.group_name, r.record_offset) g;
        held := held AND v_held IS TRUE;
        receipts := array_append(receipts, r);
    END LOOP;
    RAISE SQLSTATE 'QJ000';
EXCEPTION WHEN SQLSTATE 'QJ000' THEN
    NULL;  -- the rollback has released the table locks
END
$$;

-- Inserts receipts, all or none. It returns stored, taken if one of them exists, or open if a transaction has inserted one and
-- has not ended within p_wait. The setting in the header makes PostgreSQL restore the caller's lock_timeout.
CREATE FUNCTION receipts_insert(p_receipts job_receipts[], p_wait text) RETURNS text
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET lock_timeout = 0
AS $$
BEGIN
    p_wait := set_config('lock_timeout', p_wait, true);
    INSERT INTO job_receipts (partition_id, group_name, record_offset, generation, settled_at)
    SELECT r.partition_id, r.group_name, r.record_offset, r.generation, r.settled_at FROM unnest(p_receipts) r;
    RETURN 'stored';
EXCEPTION
    WHEN unique_violation THEN
        RETURN 'taken';
    WHEN lock_not_available OR deadlock_detected THEN
        RETURN 'open';
END
$$;

-- Completes jobs of one lease when the caller's transaction commits, or raises an error. The planner settings are those of a broker.
CREATE FUNCTION complete_batch(lease_id text, partition_ids bigint[], record_offsets bigint[]) RETURNS void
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
    v_found    integer;
    v_own      boolean;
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
    SELECT count(*), bool_or(r.xact = pg_current_xact_id_if_assigned()::text::bigint) INTO v_found, v_own
      FROM unnest(k.receipts) j, job_receipt(j.partition_id, j.group_name, j.record_offset) r;
    v_jobs := CASE cardinality(partition_ids) WHEN 1 THEN format('the job at offset %s of partition %s', record_offsets[array_lower(record_offsets, 1)], partition_ids[array_lower(partition_ids, 1)])
                   ELSE 'one of these jobs' END;
    IF v_own THEN
        RAISE object_not_in_prerequisite_state USING MESSAGE = format('this transaction has already completed %s', v_jobs), HINT = 'Complete each job once.';
    ELSIF v_found = cardinality(k.receipts) OR v_result = 'taken' AND cardinality(k.receipts) = 1 THEN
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

-- Completes one job when the caller's transaction commits, or raises an error.
CREATE FUNCTION complete(lease_id text, partition_id bigint, record_offset bigint) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path FROM CURRENT
AS $$
BEGIN
    PERFORM complete_batch(lease_id, ARRAY[partition_id], ARRAY[record_offset]);
END
$$;

-- Lets a role complete the jobs of the queues whose names start with a prefix. It replaces the role's earlier prefix.
CREATE FUNCTION grant_complete(grantee regrole, queue_prefix text DEFAULT '') RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    PERFORM prefix_grant('complete', 'complete, complete_batch', 'complete the jobs of', grantee, queue_prefix);
END
$$;

-- Undoes grant_complete. The role keeps USAGE on the schema, which the other grants need too.
CREATE FUNCTION revoke_complete(grantee regrole) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    EXECUTE format('REVOKE ALL ON FUNCTION complete, complete_batch FROM %s', grantee);
    PERFORM prefix_clear('complete', grantee);
END
$$;

-- Lists the roles that grant_complete has admitted.
CREATE FUNCTION complete_grants() RETURNS TABLE (grantee regrole, queue_prefix text)
LANGUAGE sql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
    SELECT m.grantee, m.queue_prefix FROM prefix_markers('complete') m WHERE m.grantee IS NOT NULL ORDER BY m.grantee::text
$$;

REVOKE ALL ON FUNCTION grant_complete, revoke_complete FROM PUBLIC;

SELECT push_marker_reset(f::regproc::regprocedure) FROM unnest('{complete, complete_batch, complete_prefix_any, complete_needs_prefix}'::text[]) f;
