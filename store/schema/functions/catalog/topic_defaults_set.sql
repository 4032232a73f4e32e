-- topic_defaults_set changes cluster-wide topic defaults, and all topics that
-- inherit them, in one transaction.
--
-- p_changes maps topic config names to {value, options, builtin}, or to null to
-- remove the default. It returns the new catalog version. A retry of a call returns
-- the result of the first attempt.
--
-- Locks: those of call_begin, the table queues in EXCLUSIVE mode, then the rows of
-- cluster and calls. The table lock keeps a topic that is being created from missing
-- the change. It does not block plain reads.
CREATE FUNCTION topic_defaults_set(p_call uuid, p_changes jsonb) RETURNS bigint
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
DECLARE
    v_version  bigint := call_begin(p_call)::bigint;
    v_previous topic_defaults[];
BEGIN
    IF v_version IS NOT NULL THEN
        RETURN v_version;
    END IF;
    LOCK TABLE queues IN EXCLUSIVE MODE;
    v_previous := ARRAY(SELECT d FROM topic_defaults d);
    DELETE FROM topic_defaults WHERE p_changes ? name;
    INSERT INTO topic_defaults (name, value, options, builtin)
    SELECT c.key, c.value ->> 'value', c.value -> 'options', c.value -> 'builtin'
      FROM jsonb_each(p_changes) c WHERE c.value <> 'null';

    UPDATE cluster SET catalog_version = catalog_version + 1 RETURNING catalog_version INTO v_version;
    UPDATE queues q
       SET (max_message_bytes, retention_ms, retention_bytes, log_append_time, timestamp_before_max_ms,
            timestamp_after_max_ms, cleanup_delete, cleanup_compact, compaction_lag_min_ms,
            compaction_lag_max_ms, tombstone_retention_ms, dirty_ratio_min, compression, configs) =
           (SELECT n.max_message_bytes, n.retention_ms, n.retention_bytes, n.log_append_time, n.timestamp_before_max_ms,
                   n.timestamp_after_max_ms, n.cleanup_delete, n.cleanup_compact, n.compaction_lag_min_ms,
                   n.compaction_lag_max_ms, n.tombstone_retention_ms, n.dirty_ratio_min, n.compression, n.configs
              FROM topic_defaults_apply(q, v_previous) n),
           version = v_version
     WHERE q.fixed AND q.deleted_at IS NULL;
    PERFORM call_end(p_call, to_jsonb(v_version));
    RETURN v_version;
END
$$;
