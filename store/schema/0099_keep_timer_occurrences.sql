-- The first message with an id now gives a topic a dedup window, unless somebody has set one. A stored repeating timer with a
-- fixed id would then lose most of its occurrences. So its topic keeps the window of 0, as if somebody had set it.
DO $$
DECLARE
    v_ids     bigint[];
    v_version bigint;
BEGIN
    -- The queues come before the cluster in the lock order.
    v_ids := ARRAY(SELECT q.id FROM queues q
                    WHERE q.deleted_at IS NULL AND q.window_from = 'kafka' AND q.dedup_window_seconds = 0
                      AND EXISTS (SELECT FROM timers t WHERE t.queue = q.name AND t.txn = '' AND t.headers[2] IS NOT NULL)
                    ORDER BY q.id FOR NO KEY UPDATE);
    IF v_ids <> '{}' THEN
        UPDATE cluster SET catalog_version = catalog_version + 1 RETURNING catalog_version INTO v_version;
        UPDATE queues q SET window_from = 'configured', configs = q.configs || '{"queen.dedup.window.seconds": "0"}', version = v_version WHERE q.id = ANY (v_ids);
    END IF;
END
$$;
