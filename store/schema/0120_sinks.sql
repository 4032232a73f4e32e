-- Which group of queen sink writes a topic to which table, and why a sink waits. The page of the subject receipts has the design.
-- Both tables name their topic, because it need not exist yet. Their rows expire, so no deletion of a queue or group touches them.

CREATE TABLE sink_targets (
    topic      text COLLATE "C" NOT NULL,
    group_name text COLLATE "C" NOT NULL,
    home       text COLLATE "C" NOT NULL,  -- identifies the database in which target_oid is valid
    kind       text NOT NULL,  -- 'table' or 'function'
    target_oid oid NOT NULL,  -- no regclass, which a restore without the application's schema could not read
    name       text NOT NULL,  -- qualified and quoted
    former     boolean NOT NULL DEFAULT false,  -- the group has gone on to another target
    seen_at    timestamptz NOT NULL,  -- when the group was last known to be in use
    queue_id   bigint,  -- the topic's at that time
    PRIMARY KEY (topic, group_name, home, kind, target_oid)
);
CREATE INDEX sink_targets_seen ON sink_targets (seen_at);

CREATE TABLE sink_reports (
    topic       text COLLATE "C" NOT NULL,
    instance    uuid NOT NULL,
    group_name  text COLLATE "C" NOT NULL,  -- empty if the sink does not know it yet
    waits       jsonb NOT NULL,  -- an array of store.SinkWait
    reported_at timestamptz NOT NULL,
    PRIMARY KEY (topic, instance)
);
CREATE INDEX sink_reports_time ON sink_reports (reported_at);
