-- key_disagreements returns the first topics whose writers have disagreed on the partition of a key in the last 7 days.
-- A p_queue of 0 selects all topics. A topic with a stated hash refuses such writers, and is left out.
--
-- A writer that fits no known hash may be the only one, as in a changelog of Kafka Streams. It counts only if Queen has
-- placed keys too, or if order or deduplication depends on the key and nobody has chosen the hash 'any'.
--
-- Locks: none. Indexes: queues_stray_keys and those of key_dependents.
CREATE FUNCTION key_disagreements(p_queue bigint) RETURNS TABLE (queue text, placement jsonb)
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    RETURN QUERY
    SELECT q.name::text, q.key_placement
      FROM queues q CROSS JOIN LATERAL (SELECT COALESCE(q.configs ->> 'queen.key.hash', 'default') AS stated) h
     WHERE q.key_placement ? 'stray' AND q.id BETWEEN p_queue AND COALESCE(NULLIF(p_queue, 0), 9223372036854775807)
       AND CASE WHEN q.deleted_at IS NOT NULL OR h.stated NOT IN ('default', 'any')
                  OR to_timestamp((q.key_placement #> '{stray,at}')::bigint) < now() - interval '7 days' THEN false
                WHEN q.key_placement ? 'pushed' OR q.key_placement -> 'stray' ? 'hash' THEN true
                ELSE h.stated = 'default' AND key_dependents(q.id) @> ANY (ARRAY['{"order": true}', '{"deduplication": true}']::jsonb[]) END
     ORDER BY q.id LIMIT 100;
END
$$;
