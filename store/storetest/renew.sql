-- Makes a copy of the template a separate installation: it gets a schema name of its own, and
-- new values wherever a migration generated a random one.
ALTER SCHEMA old_schema RENAME TO new_schema;
UPDATE pg_proc SET proconfig = replace(proconfig::text, 'old_schema', 'new_schema')::text[]
 WHERE pronamespace = 'new_schema'::regnamespace;
UPDATE new_schema.cluster SET cluster_id = DEFAULT;
UPDATE new_schema.access_state SET version = DEFAULT, secret = DEFAULT;
REFRESH MATERIALIZED VIEW new_schema.object_store_copy;
