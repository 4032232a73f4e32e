-- State that keeps deduplication exact when a topic grows, or was created by a lookup.
ALTER TABLE queues
    -- The topic's earlier partition counts, and when the last ended.
    ADD COLUMN former_counts integer[] NOT NULL DEFAULT '{}',
    ADD COLUMN grown_at      timestamptz,
    -- A Metadata request created the topic, and queue_first_id_1 has not run for it yet.
    ADD COLUMN auto_created  boolean NOT NULL DEFAULT false;
