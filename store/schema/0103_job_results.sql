-- The results of jobs. See docs/jobs.md, and the page of the subject results for the design.
--
-- It alters no table that an application's transaction may have locked.

-- It has no foreign key: a result outlives its message, and an application's transaction must lock no row of a broker.
CREATE TABLE job_results (
    partition_id bigint NOT NULL,
    record_offset bigint NOT NULL,
    queue_id bigint NOT NULL,
    stored_at timestamptz NOT NULL DEFAULT clock_timestamp(),
    -- The hash of the job's id. It is null until a broker has read the message of a result from SQL, and zero if that was gone.
    id_hash uuid,
    generation integer NOT NULL,  -- see job_generations
    from_sql boolean NOT NULL,  -- in the key, so that an ack never waits for an application's transaction
    group_name text COLLATE "C" NOT NULL,
    result bytea NOT NULL,  -- JSON in UTF-8, as it was sent
    PRIMARY KEY (partition_id, group_name, record_offset, generation, from_sql)
);
CREATE INDEX job_results_id ON job_results (id_hash, queue_id, stored_at) WHERE id_hash IS NOT NULL;
-- The conditions keep other lookups off these indexes.
CREATE INDEX job_results_age ON job_results (queue_id, stored_at) WHERE stored_at > '-infinity';
CREATE INDEX job_results_unnamed ON job_results (stored_at) WHERE id_hash IS NULL;
CREATE TRIGGER admit_write BEFORE INSERT ON job_results FOR EACH ROW
    WHEN (current_setting('queen.disk_guard', true) = 'on' AND disk_space_is_limited('queen_wal_limit'))
    EXECUTE FUNCTION await_disk_space();

-- Lets a group's jobs from an offset on commit again, and hides their results, by giving them a new generation. A group without
-- receipts or results there needs none. The caller holds the group's cursor or record locks.
CREATE OR REPLACE FUNCTION receipts_void(p_partition bigint, p_group text, p_from bigint) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_generation integer;
BEGIN
    PERFORM FROM job_receipts r WHERE r.partition_id = p_partition AND r.group_name = p_group AND r.record_offset >= p_from
      ORDER BY r.record_offset DESC LIMIT 1;
    IF NOT FOUND THEN
        PERFORM FROM job_results r WHERE r.partition_id = p_partition AND r.group_name = p_group AND r.record_offset >= p_from
          ORDER BY r.record_offset DESC LIMIT 1;
    END IF;
    IF FOUND AND EXISTS (SELECT FROM log_partitions p WHERE p.id = p_partition) THEN
        SELECT g.generation + 1 INTO v_generation FROM job_generation(p_partition, p_group, 9223372036854775807) g;
        DELETE FROM job_generations g WHERE g.partition_id = p_partition AND g.group_name = p_group AND g.first_offset >= p_from;
        INSERT INTO job_generations VALUES (p_partition, p_group, p_from, v_generation);
    END IF;
END
$$;

-- Returns a result as it is stored, or null for none. It has the rule of api.CheckResult, and raises an error for any other text.
CREATE FUNCTION result_admit(p_result text) RETURNS bytea
LANGUAGE plpgsql STABLE SECURITY INVOKER
AS $$
DECLARE
    c_bytes_max CONSTANT integer := 65536;
    c_depth_max CONSTANT integer := 500;
    v_text      CONSTANT text := btrim(p_result, E' \t\r\n');
    v_bytes     CONSTANT bytea := convert_to(v_text, 'UTF8'::name);
    v_depth     bigint;
BEGIN
    IF octet_length(v_bytes) > c_bytes_max THEN
        RAISE program_limit_exceeded USING MESSAGE = format('the result has %s bytes, and may have at most %s', octet_length(v_bytes), c_bytes_max),
            HINT = 'Store a large result elsewhere, and return its key.';
    END IF;
    IF octet_length(v_bytes) - octet_length(translate(v_text, '[{', '')) > c_depth_max THEN
        SELECT max(d.depth) INTO v_depth
          FROM (SELECT sum(CASE WHEN b.bracket IN ('[', '{') THEN 1 ELSE -1 END) OVER (ORDER BY b.i) AS depth
                  FROM string_to_table(regexp_replace(v_text COLLATE "C", E'"(\\\\.|[^"\\\\])*"|[^][{}"]+', '', 'g'), NULL) WITH ORDINALITY b(bracket, i)) d;
    END IF;
    IF v_depth > c_depth_max THEN
        RAISE program_limit_exceeded USING MESSAGE = format('the result has more than %s levels of nesting', c_depth_max), HINT = 'Flatten it.';
    END IF;
    RETURN CASE WHEN v_text::json::text <> 'null' THEN v_bytes END;
END
$$;

-- Completes one job and stores its result when the caller's transaction commits, or raises an error. The result is jsonb, json
-- or JSON text. An overload for each would make a call with an untyped parameter ambiguous.
CREATE FUNCTION complete(lease_id text, partition_id bigint, record_offset bigint, result anycompatible) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path FROM CURRENT
SET enable_seqscan = off
SET enable_bitmapscan = off
SET jit = off
SET plan_cache_mode = force_generic_plan
AS $$
DECLARE
    v_result bytea;
    v_queue  bigint;
    v_full   boolean;
    r        job_receipts;
BEGIN
    -- The cast of another type could be the caller's own function, which would run with the rights of this one.
    IF pg_typeof(result) <> ALL ('{pg_catalog.jsonb, pg_catalog.json, pg_catalog.text, pg_catalog.varchar}'::regtype[]) THEN
        RAISE datatype_mismatch USING MESSAGE = format('the result has the type %s, and must be jsonb, json or JSON text', pg_typeof(result)),
            HINT = 'Convert it with to_jsonb.';
    END IF;
    v_result := result_admit(result::text);

    -- This precedes the completion. A new generation in between ends the lease, so the result has that of its receipt.
    BEGIN
        r := (receipts_propose(lease_id::uuid, ARRAY[partition_id], ARRAY[record_offset], now())).receipts[1];
        SELECT p.queue_id, (SELECT s.refuses_all FROM storage_limit s WHERE s.one) INTO v_queue, v_full FROM log_partitions p WHERE p.id = r.partition_id;
        RAISE SQLSTATE 'QJ000';
    EXCEPTION WHEN SQLSTATE 'QJ000' OR invalid_text_representation THEN
        NULL;  -- the rollback has released the table locks, and complete_batch explains a malformed lease id
    END;
    PERFORM complete_batch(lease_id, ARRAY[partition_id], ARRAY[record_offset]);
    IF v_result IS NULL THEN
        RETURN;
    ELSIF v_full THEN
        RAISE disk_full USING CONSTRAINT = 'disk_reserve', MESSAGE = 'Queen''s tables have reached --max-storage',
            HINT = 'Delete messages, lower resultRetention or raise the limit, then retry.';
    END IF;
    INSERT INTO job_results (partition_id, group_name, record_offset, generation, from_sql, queue_id, result)
    VALUES (r.partition_id, r.group_name, r.record_offset, r.generation, true, v_queue, v_result)
        ON CONFLICT ON CONSTRAINT job_results_pkey DO UPDATE SET result = excluded.result, stored_at = excluded.stored_at;
END
$$;

-- Returns the functions of grant_complete, as a list for GRANT.
CREATE FUNCTION complete_functions() RETURNS text
LANGUAGE sql IMMUTABLE
AS $$
    SELECT 'complete(text, bigint, bigint), complete(text, bigint, bigint, anycompatible), complete_batch'
$$;

-- Lets a role complete the jobs of the queues whose names start with a prefix. It replaces the role's earlier prefix.
CREATE OR REPLACE FUNCTION grant_complete(grantee regrole, queue_prefix text DEFAULT '') RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    PERFORM prefix_grant('complete', complete_functions(), 'complete the jobs of', grantee, queue_prefix);
END
$$;

-- Undoes grant_complete. The role keeps USAGE on the schema, which the other grants need too.
CREATE OR REPLACE FUNCTION revoke_complete(grantee regrole) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    EXECUTE format('REVOKE ALL ON FUNCTION %s FROM %s', complete_functions(), grantee);
    PERFORM prefix_clear('complete', grantee);
END
$$;

-- A role that may complete a job may also give it a result.
DO $$
DECLARE
    c_new CONSTANT regprocedure := 'complete(text, bigint, bigint, anycompatible)';
    a     record;
BEGIN
    PERFORM push_marker_reset(c_new);
    FOR a IN SELECT x.grantee, x.is_grantable FROM pg_proc p, aclexplode(p.proacl) x
              WHERE p.oid = 'complete(text, bigint, bigint)'::regprocedure AND x.grantee <> p.proowner
    LOOP
        EXECUTE format('GRANT EXECUTE ON FUNCTION %s TO %s%s', c_new, CASE a.grantee WHEN 0 THEN 'PUBLIC' ELSE a.grantee::regrole::text END,
                       CASE WHEN a.is_grantable THEN ' WITH GRANT OPTION' END);
    END LOOP;
END
$$;
