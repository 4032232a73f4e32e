-- The cluster-wide bounds of group configs that were changed from their defaults.
--
-- Writers hold the row of cluster, whose catalog version tells brokers of the change.
CREATE TABLE group_config_bounds (
    name  text COLLATE "C" PRIMARY KEY,  -- of the broker config, such as group.share.min.record.lock.duration.ms
    value text NOT NULL
);
