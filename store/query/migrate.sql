-- Migrations, schema checks and feature levels.

-- name: version_table_identity
-- Gives tern's version table a replica identity. It has no key, so PostgreSQL otherwise
-- refuses to update it while it is in a publication. This cannot be a migration,
-- because the first migration already updates the table.
DO $$
BEGIN
    IF (SELECT relreplident FROM pg_class WHERE oid = 'schema_version'::regclass) = 'd' THEN
        ALTER TABLE schema_version REPLICA IDENTITY FULL;
    END IF;
END
$$

-- name: schema_find
-- Whether @schema exists, an owner, the current role and database, and that role's privileges on the schema.
-- The owner is that of Queen's tables if the role lacks its rights, and otherwise that of the schema.
-- CREATE SCHEMA IF NOT EXISTS would need the privilege to create a schema even if it exists.
SELECT s.oid IS NOT NULL,
       coalesce(pg_get_userbyid(coalesce((SELECT c.relowner FROM pg_class c WHERE c.relnamespace = s.oid AND c.relname = 'schema_files'
                                             AND NOT pg_has_role(c.relowner, 'USAGE')), s.nspowner)), ''),
       current_user,
       current_database(),
       coalesce(has_schema_privilege(s.oid, 'USAGE'), false),
       coalesce(has_schema_privilege(s.oid, 'CREATE'), false)
  FROM (SELECT 1) one LEFT JOIN pg_namespace s ON s.nspname = @schema

-- name: files_create
-- Creates the table of the applied migrations and functions, with the checksums of their texts.
-- used_at is when a binary that has the file last migrated.
CREATE TABLE IF NOT EXISTS schema_files (
    name     text PRIMARY KEY,
    checksum text NOT NULL,
    used_at  timestamptz NOT NULL DEFAULT clock_timestamp()
)

-- name: files_list
-- The applied migrations and functions, with their checksums.
SELECT name, checksum FROM schema_files

-- name: files_put
-- Records that the files @names with @checksums are applied and in use now.
INSERT INTO schema_files AS f (name, checksum) SELECT u.* FROM unnest(@names::text[], @checksums::text[]) u
ON CONFLICT (name) DO UPDATE SET checksum = EXCLUDED.checksum, used_at = clock_timestamp()

-- name: file_delete
-- Deletes the record of function @name, which the same transaction has dropped.
DELETE FROM schema_files WHERE name = @name

-- name: functions_keep
-- Records that the functions @names belong to a build that knows schema version @version and supports feature level @level.
UPDATE schema_files SET schema_version = GREATEST(schema_version, @version), feature_level = GREATEST(feature_level, @level)
 WHERE name = ANY (@names) AND (schema_version < @version OR feature_level < @level)

-- name: functions_obsolete
-- The functions of the builds that are too old to start on this schema. They stay for an hour after such a build has
-- migrated or sent a heartbeat, so that a broker that resumes gets the retriable error of an outdated broker.
SELECT f.name
  FROM schema_files f, cluster c
 WHERE f.name ~ '^[a-z]' AND (f.schema_version < c.min_schema_version OR f.feature_level < c.feature_level)
   AND f.used_at < clock_timestamp() - interval '1 hour'
   AND NOT EXISTS (SELECT 1 FROM brokers b
                    WHERE f.name = ANY (b.functions) AND b.heartbeat_at >= clock_timestamp() - interval '1 hour')
 ORDER BY f.name

-- name: functions_missing
-- Those of the functions @names that the current schema lacks. Index: pg_proc_proname_args_nsp_index.
SELECT n FROM unnest(@names::text[]) n
 WHERE NOT EXISTS (SELECT 1 FROM pg_proc p JOIN pg_namespace s ON s.oid = p.pronamespace
                    WHERE p.proname = n AND s.nspname = current_schema())
 ORDER BY n

-- name: migration_lock
-- Tries to take the database-wide migration lock. The number differs from tern's own
-- lock, which is therefore never contended.
SELECT pg_try_advisory_lock(7165797901)

-- name: migration_unlock
-- Releases the migration lock.
SELECT pg_advisory_unlock(7165797901)

-- name: lock_timeout_set
-- Sets this session's lock timeout to @ms milliseconds. 0 means no timeout.
SELECT set_config('lock_timeout', @ms::bigint::text, false)

-- name: objects_list
-- The objects of the current schema that are named @names or belong to a relation named @names, as
-- schemaObjects spells them.
WITH s AS (SELECT oid FROM pg_namespace WHERE nspname = current_schema()),
r AS (SELECT c.oid, c.relname, c.relkind FROM pg_class c, s WHERE c.relnamespace = s.oid AND c.relname = ANY (@names::name[]))
SELECT CASE relkind WHEN 'r' THEN 'table ' WHEN 'i' THEN 'index ' WHEN 'S' THEN 'sequence ' WHEN 'c' THEN 'type '
                    WHEN 'v' THEN 'view ' WHEN 'm' THEN 'view ' ELSE 'relation ' END || relname FROM r
UNION ALL
SELECT 'column ' || relname || '.' || attname FROM r JOIN pg_attribute ON attrelid = r.oid WHERE relkind = 'r' AND attnum > 0 AND NOT attisdropped
UNION ALL
SELECT 'primary key of ' || relname FROM r JOIN pg_index ON indrelid = r.oid WHERE indisprimary
UNION ALL
SELECT 'trigger ' || tgname || ' on ' || relname FROM r JOIN pg_trigger ON tgrelid = r.oid WHERE NOT tgisinternal
UNION ALL
SELECT 'function ' || proname FROM pg_proc, s WHERE pronamespace = s.oid AND proname = ANY (@names::name[])

-- name: installations
-- The schemas in which Queen is installed, recognized by the first table that Migrate creates.
SELECT s.nspname::text FROM pg_class c JOIN pg_namespace s ON s.oid = c.relnamespace
 WHERE c.relname = 'schema_files'
   AND ARRAY(SELECT a.attname::text FROM pg_attribute a WHERE a.attrelid = c.oid) @> '{name, checksum, used_at}'
 ORDER BY 1

-- name: names_taken
-- The relations and types named @relations and the functions named @routines that exist in @schema,
-- with the body of each function.
WITH s AS (SELECT oid FROM pg_namespace WHERE nspname = @schema)
SELECT c.relname::text, '' FROM pg_class c, s WHERE c.relnamespace = s.oid AND c.relname = ANY (@relations::name[])
UNION
SELECT t.typname::text, '' FROM pg_type t, s WHERE t.typnamespace = s.oid AND t.typname = ANY (@relations::name[])
UNION
SELECT p.proname || '()', p.prosrc FROM pg_proc p, s WHERE p.pronamespace = s.oid AND p.proname = ANY (@routines::name[])
ORDER BY 1

-- name: versions_read
-- The schema version, the oldest one a binary must know, and the feature level. Every
-- later schema must keep this query working: it tells an outdated binary to stop.
SELECT v.version, c.min_schema_version, c.feature_level FROM schema_version v, cluster c

-- name: older_brokers
-- The registered brokers of the builds that know fewer than @version migrations. It works on the schema of
-- every release. Before version 63, schema_files has no column schema_version. Locks: none.
SELECT id, instance, host, port, peer_addr, version, functions, started_at, heartbeat_at FROM brokers b
 WHERE NOT EXISTS (SELECT FROM schema_files f WHERE f.name = ANY (b.functions) AND (to_jsonb(f) ->> 'schema_version')::integer >= @version)
 ORDER BY id

-- name: older_releases_exclude
-- Requires a binary to know @version migrations, and raises the feature level to @level. Locks: the row of cluster.
UPDATE cluster SET min_schema_version = @version, feature_level = GREATEST(feature_level, @level) WHERE min_schema_version < @version

-- name: older_functions_refuse
-- Makes the functions of the excluded builds fail with the retriable error of an outdated broker. A frozen broker still
-- has its connections, and may use them before it reads min_schema_version. Each write that it would acknowledge calls one, if only standby_wait.
DO $$
DECLARE
    f record;
BEGIN
    -- A heartbeat calls none, and would attract clients. So those brokers lose their ids. The setting is for the table's trigger.
    PERFORM set_config('queen.feature_level', c.feature_level::text, true) FROM cluster c;
    UPDATE brokers b SET instance = gen_random_uuid()
     WHERE NOT EXISTS (SELECT FROM schema_files s, cluster c WHERE s.name = ANY (b.functions) AND s.schema_version >= c.min_schema_version);
    FOR f IN SELECT p.proname, pg_get_function_arguments(p.oid) AS arguments, pg_get_function_result(p.oid) AS result, p.proowner
               FROM schema_files s JOIN pg_proc p ON p.proname = s.name AND p.pronamespace = quote_ident(current_schema())::regnamespace
              WHERE s.schema_version < (SELECT c.min_schema_version FROM cluster c)
    LOOP
        IF NOT pg_has_role(f.proowner, 'USAGE') THEN  -- another role has migrated; the schema's owner may still drop it
            EXECUTE format('DROP FUNCTION %I', f.proname);
        END IF;
        EXECUTE format('CREATE OR REPLACE FUNCTION %I(%s) RETURNS %s LANGUAGE plpgsql AS %L', f.proname, f.arguments, f.result,
                       $body$BEGIN RAISE 'the schema is too new for this release: upgrade this broker' USING ERRCODE = '55006'; END$body$);
    END LOOP;
END
$$

-- name: feature_level_declare
-- Tells the refuse_outdated_broker triggers that this session supports feature level @level.
SELECT set_config('queen.feature_level', @level::integer::text, false)

-- name: version_comment
-- Copies the schema version into a comment, which a dump without rows keeps. Locks: schema_version, against vacuum only.
DO $$
DECLARE
    v_comment CONSTANT text := (SELECT 'Queen schema version ' || max(version) FROM schema_version);
BEGIN
    IF (SELECT pg_has_role(c.relowner, 'USAGE') AND obj_description(c.oid, 'pg_class') IS DISTINCT FROM v_comment
          FROM pg_class c WHERE c.oid = 'schema_version'::regclass) THEN
        EXECUTE format('COMMENT ON TABLE schema_version IS %L', v_comment);
    END IF;
END
$$

-- name: version_stated
-- The version that the row or else the comment of schema_version states, or 0.
SELECT COALESCE((SELECT max(version) FROM schema_version),
                substring(obj_description('schema_version'::regclass, 'pg_class') FROM '^Queen schema version ([0-9]{1,9})$')::integer, 0)

-- name: tables_subscribed
-- Whether a logical replication subscription fills any of @tables of the current schema.
SELECT EXISTS (SELECT FROM pg_subscription_rel s JOIN pg_class c ON c.oid = s.srrelid
                WHERE c.relnamespace = quote_ident(current_schema())::regnamespace AND c.relname = ANY (@tables::name[]))

-- name: empty_schema_prepare
-- Deletes the rows that the migrations' own will replace. It also withdraws the functions that the migrations withhold from
-- PUBLIC, if a dump without privileges has opened them. No user would grant PUBLIC the marker push_needs_prefix.
DO $$
DECLARE
    f regprocedure;
BEGIN
    DELETE FROM schema_version;
    DELETE FROM schema_files WHERE name ~ '^[0-9]';
    DELETE FROM epoch_marker;
    IF NOT has_function_privilege('public', 'push_needs_prefix()', 'EXECUTE') THEN
        RETURN;
    END IF;
    FOR f IN SELECT p.oid FROM pg_proc p
              WHERE p.pronamespace = quote_ident(current_schema())::regnamespace AND pg_has_role(p.proowner, 'USAGE')
                AND (p.prosecdef AND p.proname ~ '^((push|schedule)(_bytes)?|cancel_timer|complete(_batch)?|sink_ack|consumer_lag_rows|advance_(id_sequences|outbox_sequence))$'
                     OR p.proname ~ '^(outbox_(insert|retry|discard)|grant_(push|monitor|complete)|revoke_(push|complete))$'
                     OR p.proname ~ '^(push_marker_reset|(push_)?prefix_clear|prefix_grant|(push|complete)_(needs_prefix|prefix_(any|[0-9a-f]{47,48})))$')
    LOOP
        EXECUTE format('REVOKE ALL ON FUNCTION %s FROM PUBLIC', f);
    END LOOP;
END
$$

-- name: version_insert
-- Records schema version @version in an empty schema_version.
INSERT INTO schema_version VALUES (@version)
