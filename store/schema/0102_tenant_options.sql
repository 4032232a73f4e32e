-- The queue options maxRate, maxRatePerPartition, maxLeasedPerPartition and resultRetention. The limits need feature level 8.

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

-- The rate of a group's starts in a queue or in one of its partitions. The time is part of the key, so a descending
-- scan finds the one live row first, however many dead ones an old snapshot keeps. Read it through rate_left.
CREATE TABLE start_rates (
    queue_id     bigint NOT NULL,
    group_name   text COLLATE "C" NOT NULL,
    partition_id bigint NOT NULL,  -- 0 for the whole queue
    started_at   timestamptz NOT NULL,  -- of the latest job
    level        double precision NOT NULL,  -- of the leaky bucket at that time, in jobs
    PRIMARY KEY (queue_id, group_name, partition_id, started_at)
) WITH (autovacuum_vacuum_threshold = 1000, autovacuum_vacuum_scale_factor = 0.05);

-- When a broker last found the database on another timeline.
CREATE TABLE last_failover (
    one      boolean PRIMARY KEY DEFAULT true CHECK (one),
    found_at timestamptz NOT NULL
);

-- A group may start this many jobs in any period of max_rate_seconds; 0 is unlimited.
ALTER TABLE queues ADD COLUMN max_rate integer NOT NULL DEFAULT 0;
ALTER TABLE queues ADD COLUMN max_rate_seconds integer NOT NULL DEFAULT 0;
-- The same for each partition.
ALTER TABLE queues ADD COLUMN partition_rate integer NOT NULL DEFAULT 0;
ALTER TABLE queues ADD COLUMN partition_rate_seconds integer NOT NULL DEFAULT 0;
ALTER TABLE queues ADD COLUMN max_leased_per_partition integer NOT NULL DEFAULT 0;
ALTER TABLE queues ADD COLUMN result_retention_seconds integer NOT NULL DEFAULT 86400;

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
