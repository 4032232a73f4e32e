-- Makes a copy of the template a separate installation: it gets new values wherever a migration
-- generated a random one.
UPDATE new_schema.cluster SET cluster_id = DEFAULT;
UPDATE new_schema.access_state SET version = DEFAULT, secret = DEFAULT;
REFRESH MATERIALIZED VIEW new_schema.object_store_copy;
