-- The schema version, the oldest one a binary must know, and the feature level. Every
-- later schema must keep this query working: it tells an outdated binary to stop.
SELECT v.version, c.min_schema_version, c.feature_level FROM schema_version v, cluster c
