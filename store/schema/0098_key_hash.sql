-- A topic with key_order now refuses the records that murmur2 would put in another partition. The writers of an existing
-- topic may all use another hash, so it goes on accepting them until somebody states its hash.
DO $$
DECLARE
    v_ids     bigint[];
    v_version bigint;
BEGIN
    -- The queues come before the cluster in the lock order.
    v_ids := ARRAY(SELECT q.id FROM queues q WHERE q.deleted_at IS NULL AND q.fixed AND q.key_order AND q.partitions > 1 ORDER BY q.id FOR NO KEY UPDATE);
    IF v_ids <> '{}' THEN
        UPDATE cluster SET catalog_version = catalog_version + 1 RETURNING catalog_version INTO v_version;
        UPDATE queues q SET configs = '{"queen.key.hash": "any"}' || q.configs, version = v_version WHERE q.id = ANY (v_ids);
    END IF;
END
$$;
