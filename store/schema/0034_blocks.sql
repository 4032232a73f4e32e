-- The schedule of background work in large queues. docs/architecture.md, "Blocks", has the design.
-- Block b of a queue is its partitions with numbers from 250 * b to below 250 * (b + 1). The first
-- four blocks have no rows here.

-- How far a queue's writes have been turned into tasks.
CREATE TABLE block_checkpoints (
    queue_id      bigint PRIMARY KEY,
    basis         text NOT NULL,         -- see blocks_advance_1
    feed_position pg_snapshot NOT NULL,
    end_block     integer NOT NULL,      -- the blocks below it have tasks
    recheck_block integer NOT NULL,      -- the next one to be visited although nothing is known to have changed
    rechecked_at  timestamptz NOT NULL
) WITH (fillfactor = 50);

-- When each kind of work is next due in a block.
CREATE TABLE block_tasks (
    queue_id   bigint NOT NULL,
    task       text COLLATE "C" NOT NULL,  -- see store.BlockTask
    block      integer NOT NULL,
    due_at     timestamptz NOT NULL,       -- infinity: not until something changes
    changed_at timestamptz NOT NULL,       -- when a partition was last written or consumed
    changes    integer NOT NULL,           -- such partitions since the last visit, at most 250
    version    bigint NOT NULL DEFAULT 0,  -- raised by each change of due_at
    PRIMARY KEY (queue_id, task, block)
) WITH (autovacuum_vacuum_threshold = 1000, autovacuum_vacuum_scale_factor = 0.02);
CREATE INDEX block_tasks_due ON block_tasks (queue_id, task, due_at, block);
CREATE INDEX block_tasks_changed ON block_tasks (queue_id, task, due_at, block) WHERE changes > 0;

-- The totals of a block at its last count. The columns are the fields of store.BlockCount.
CREATE TABLE block_counts (
    queue_id       bigint NOT NULL,
    block          integer NOT NULL,
    group_name     text COLLATE "C" NOT NULL,  -- empty: the block itself, and any group without a row
    version        bigint NOT NULL,            -- of the task that counted
    group_set      bigint NOT NULL,            -- a hash of the names and subscriptions in the block's rows
    subscription   xid,                        -- the version of the group's subscription, if it had one
    kind           text NOT NULL,
    partitions     integer NOT NULL,
    positions      integer NOT NULL,
    behind         integer NOT NULL,
    leases         integer NOT NULL,
    pending        bigint NOT NULL,
    furthest       bigint,
    committed_at   timestamptz,
    oldest_at      timestamptz,
    ready_at       timestamptz,
    offset_sum     double precision NOT NULL,
    appended       bigint NOT NULL,
    appended_bytes bigint NOT NULL,
    size_bytes     bigint NOT NULL,
    deleted        bigint NOT NULL,
    PRIMARY KEY (queue_id, block, group_name)
) WITH (autovacuum_vacuum_threshold = 1000, autovacuum_vacuum_scale_factor = 0.02);
