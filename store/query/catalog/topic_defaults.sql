-- The cluster-wide topic defaults, as one object of values by topic config name.
SELECT COALESCE(jsonb_object_agg(name, value), '{}') FROM topic_defaults
