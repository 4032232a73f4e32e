-- A topic records the hashes by which its writers place keys.

-- Wait for autovacuum to yield, as in 0002_upgrades.sql. This lock blocks no broker.
DO $$
DECLARE
    v_timeout text := current_setting('lock_timeout');
BEGIN
    SET LOCAL lock_timeout = '5s';
    LOCK TABLE queues IN SHARE UPDATE EXCLUSIVE MODE;
    PERFORM set_config('lock_timeout', v_timeout, true);
END
$$;

ALTER TABLE queues ADD COLUMN key_placement jsonb NOT NULL DEFAULT '{}';  -- see store.KeyPlacement
CREATE INDEX queues_stray_keys ON queues (id) WHERE key_placement ? 'stray';

-- These topics have enforced murmur2, and brokers of the previous release go on doing so. No broker that runs now reads
-- the column, so the catalog version stays.
UPDATE queues q SET key_placement = '{"hashes": ["murmur2"], "pushed": true}'
 WHERE q.deleted_at IS NULL AND q.fixed AND q.key_order AND q.partitions > 1 AND COALESCE(q.configs ->> 'queen.key.hash', 'default') = 'default';

-- A running broker's cached plans have the old columns of the functions that return such rows. This changes nothing
-- else, but makes PostgreSQL plan their callers again.
DO $$
DECLARE
    f record;
BEGIN
    FOR f IN SELECT p.oid::regprocedure AS name, p.procost FROM pg_proc p
              WHERE p.prorettype = 'queues'::regtype AND pg_has_role(p.proowner, 'USAGE')
    LOOP
        EXECUTE format('ALTER FUNCTION %s COST %s', f.name, f.procost);
    END LOOP;
END
$$;
