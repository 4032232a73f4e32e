-- Server health and diagnosis.

-- name: health
-- The server's settings, as JSON with the field names of store.Health. The health_*
-- statements add the other fields. Each uses one system function or view that may be denied.
-- Without pg_read_all_stats, details of other roles' sessions and of standbys are null.
SELECT json_build_object(
    'Version', split_part(current_setting('server_version'), ' ', 1),
    'Restricted', NOT pg_has_role('pg_read_all_stats', 'USAGE'),
    'ConnectionsMax', current_setting('max_connections')::integer - current_setting('superuser_reserved_connections')::integer
                      - COALESCE(current_setting('reserved_connections', true)::integer, 0),
    'SyncStandbyNames', current_setting('synchronous_standby_names'))

-- name: health_size
-- The size of the database. See the statement health.
SELECT json_build_object('SizeBytes', pg_database_size(current_database()))

-- name: health_sessions
-- Connections, and the oldest transaction of a session. See the statement health.
SELECT json_build_object(
    'Connections', total.n,
    'OldestTransactionSeconds', GREATEST(extract(epoch FROM clock_timestamp() - oldest.xact_start), 0),
    'OldestTransactionPID', oldest.pid,
    'OldestTransactionName', oldest.application_name)
  FROM (SELECT count(*) AS n FROM pg_stat_activity a
         WHERE COALESCE(a.backend_type = 'client backend', a.datid IS NOT NULL AND a.usesysid IS NOT NULL)) total
  LEFT JOIN (SELECT a.xact_start, a.pid, a.application_name FROM pg_stat_activity a
              WHERE a.backend_type = 'client backend' AND a.pid <> pg_backend_pid()
                -- A snapshot delays vacuum in its own database, and a transaction id in all of them.
                AND (a.backend_xid IS NOT NULL OR a.backend_xmin IS NOT NULL AND a.datname = current_database())
              ORDER BY 1 LIMIT 1) oldest ON true

-- name: health_prepared
-- The oldest prepared transaction, if it is older than @seconds seconds. See the statement health.
SELECT COALESCE((
    SELECT json_build_object('OldestTransactionSeconds', extract(epoch FROM clock_timestamp() - p.prepared),
                             'OldestTransactionPID', 0, 'OldestTransactionName', p.gid)
      FROM pg_prepared_xacts p
     WHERE p.prepared < clock_timestamp() - make_interval(secs => @seconds)
     ORDER BY p.prepared LIMIT 1), '{}')

-- name: health_id_age
-- The ages of the oldest unfrozen transaction id and multixact id. See the statement health.
SELECT json_build_object('TransactionIDAge', max(age(d.datfrozenxid)), 'MultiXactAge', max(mxid_age(d.datminmxid))) FROM pg_database d

-- name: health_wal
-- The end of the WAL. See the statement health.
SELECT json_build_object('LSN', CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_lsn() END)

-- name: health_standbys
-- The standbys. @lsn is the end of the WAL, or null if it is unknown. See the statement health.
SELECT json_build_object('Standbys', json_agg(json_build_object(
           'Name', r.application_name, 'SyncState', r.sync_state,
           'LagBytes', CASE WHEN r.flush_lsn > wal.lsn THEN 0 ELSE wal.lsn - r.flush_lsn END) ORDER BY r.application_name))
  FROM pg_stat_replication r, (SELECT @lsn::text::pg_lsn AS lsn) wal
 WHERE r.application_name <> 'pg_basebackup'

-- name: health_slots
-- The replication slots. @lsn is the end of the WAL, or null if it is unknown. See the statement health.
SELECT json_build_object('Slots', json_agg(json_build_object(
           'Name', s.slot_name, 'Active', s.active, 'RetainedBytes', GREATEST(@lsn::text::pg_lsn - s.restart_lsn, 0)) ORDER BY s.slot_name))
  FROM pg_replication_slots s

-- name: unfrozen
-- Where the oldest unfrozen transaction id and multixact id are, as JSON with the field names of
-- store.Freezing. Only the tables of the current database can be seen. A TOAST table counts as its table.
WITH counter(field, multi, setting) AS (
    VALUES ('TransactionIDs', false, 'autovacuum_freeze_max_age'), ('MultiXacts', true, 'autovacuum_multixact_freeze_max_age')
)
SELECT json_object_agg(n.field, json_build_object(
           'AutovacuumAge', current_setting(n.setting)::bigint, 'Database', d.datname, 'Connectable', d.datallowconn,
           'Table', t.name, 'Temporary', t.temporary))
  FROM counter n
 CROSS JOIN LATERAL (SELECT x.datname, x.datallowconn FROM pg_database x
                      ORDER BY CASE WHEN n.multi THEN mxid_age(x.datminmxid) ELSE age(x.datfrozenxid) END DESC,
                               x.datname <> current_database(), NOT x.datallowconn
                      LIMIT 1) d
  LEFT JOIN LATERAL (SELECT format('%s.%I', c.relnamespace::regnamespace, c.relname) AS name, c.relpersistence = 't' AS temporary
                       FROM pg_class c LEFT JOIN pg_class toast ON toast.oid = c.reltoastrelid
                      WHERE c.relkind IN ('r', 'm') AND d.datname = current_database()
                      ORDER BY CASE WHEN n.multi THEN GREATEST(mxid_age(c.relminmxid), mxid_age(toast.relminmxid))
                                    ELSE GREATEST(age(c.relfrozenxid), age(toast.relfrozenxid)) END DESC,
                               c.relpersistence <> 't', c.relpages DESC
                      LIMIT 1) t ON true

-- name: holders_sessions
-- The sessions that keep vacuum from freezing, with the columns of store.Holder. Every role sees these
-- columns of all sessions. Vacuum ignores the snapshots of other vacuums.
SELECT h.kind, COALESCE(a.application_name, ''), a.pid, age(h.id)
  FROM pg_stat_activity a, LATERAL (VALUES ('transaction', a.backend_xid), ('snapshot', a.backend_xmin)) h(kind, id)
 WHERE h.id IS NOT NULL AND a.datid IS NOT NULL AND a.usesysid IS NOT NULL AND a.pid <> pg_backend_pid()
   AND a.pid NOT IN (SELECT v.pid FROM pg_stat_progress_vacuum v)

-- name: holders_prepared
-- The prepared transactions, with the columns of store.Holder.
SELECT 'prepared', p.gid, 0, age(p.transaction) FROM pg_prepared_xacts p

-- name: holders_slots
-- The replication slots that keep vacuum from freezing, with the columns of store.Holder.
SELECT 'slot', s.slot_name, COALESCE(s.active_pid, 0), GREATEST(age(s.xmin), age(s.catalog_xmin))
  FROM pg_replication_slots s
 WHERE s.xmin IS NOT NULL OR s.catalog_xmin IS NOT NULL

-- name: holders_standbys
-- The standbys without a slot whose feedback keeps vacuum from freezing, with the columns of store.Holder.
SELECT 'standby', r.application_name, r.pid, age(r.backend_xmin) FROM pg_stat_replication r WHERE r.backend_xmin IS NOT NULL

-- name: standbys_without_feedback
-- The physical standbys that cancel queries after a cleanup, if the database has tables other than @tables of Queen's installations @installations.
-- The feedback of a standby with a slot is in that slot. Without pg_read_all_stats, state and replay_lsn are null.
SELECT ARRAY(SELECT r.application_name FROM pg_stat_replication r JOIN pg_stat_activity a USING (pid)
              WHERE a.datid IS NULL AND r.application_name NOT IN ('pg_basebackup', 'pg_receivewal') AND (r.state IS NULL OR r.replay_lsn IS NOT NULL)
                AND r.backend_xmin IS NULL AND NOT EXISTS (SELECT FROM pg_replication_slots s WHERE s.active_pid = r.pid AND s.xmin IS NOT NULL)
                AND EXISTS (SELECT FROM pg_class c JOIN pg_namespace s ON s.oid = c.relnamespace
                             WHERE c.relkind IN ('r', 'p') AND s.nspname !~ '^(pg_|information_schema$)'
                               AND (s.nspname = ANY (@installations::name[]) AND c.relname = ANY (@tables::name[])) IS NOT TRUE)
              ORDER BY 1)

-- name: diagnosis
-- The vacuum statistics of @schema, as JSON with the field names of store.Diagnosis.
SELECT json_build_object(
    'Tables', (SELECT json_agg(json_build_object(
                          'Name', format('%I.%I', t.schemaname, t.relname), 'LiveRows', t.n_live_tup, 'DeadRows', t.n_dead_tup,
                          'AutovacuumOff', (SELECT NOT o.option_value::boolean FROM pg_options_to_table(c.reloptions) o
                                             WHERE o.option_name = 'autovacuum_enabled')) ORDER BY t.n_dead_tup DESC)
                 FROM pg_stat_user_tables t JOIN pg_class c ON c.oid = t.relid
                WHERE t.schemaname = @schema))

-- name: diagnosis_settings
-- The settings that queen doctor checks, as a JSON object.
-- It does not use pg_settings, which may be denied. For Amazon Aurora, see server_check.
SELECT json_object_agg(name, CASE WHEN name = 'full_page_writes' AND EXISTS (SELECT FROM pg_proc WHERE proname = 'aurora_version') THEN 'on'
                                  ELSE current_setting(name, true) END)
  FROM unnest('{fsync, full_page_writes, data_checksums, autovacuum, track_counts, transaction_read_only}'::text[]) name

-- name: brokers_clear
-- Removes all registrations and group members from a restored copy that no broker uses yet,
-- and its right to write to the object store. An older schema lacks some of the tables.
DO $$
BEGIN
    IF to_regclass('brokers') IS NOT NULL THEN -- the first migration may have been interrupted
        DELETE FROM brokers;
    IF to_regclass('group_records') IS NOT NULL THEN
        DELETE FROM group_records;
    END IF;
    END IF;
    IF to_regclass('object_store') IS NOT NULL THEN
        UPDATE object_store SET home = '';
    END IF;
END
$$

-- name: anonymous_bypass
-- Whether ANONYMOUS is a superuser although other users exist. It is none once an enabled superuser has a password.
SELECT EXISTS (SELECT FROM access_users WHERE name = 'ANONYMOUS' AND superuser)
   AND EXISTS (SELECT FROM access_users WHERE name <> 'ANONYMOUS')
   AND NOT EXISTS (SELECT FROM access_users WHERE name <> 'ANONYMOUS' AND superuser AND name NOT IN (SELECT d.name FROM access_disabled d))

-- name: publications
-- The publications that cover any of @tables of @schema, or would cover a new table there, as a JSON array. The view
-- resolves FOR ALL TABLES and FOR TABLES IN SCHEMA. PostgreSQL 14 lacks the catalog of the latter, so it is read through pg_depend.
SELECT coalesce(json_agg(p ORDER BY name), '[]')
  FROM (SELECT p.pubname AS name, p.puballtables AS "allTables", count(t.tablename) AS tables
          FROM pg_publication p
          LEFT JOIN pg_publication_tables t ON t.pubname = p.pubname AND t.schemaname = @schema AND t.tablename = ANY (@tables::name[])
         WHERE t.tablename IS NOT NULL OR p.puballtables
            OR p.oid IN (SELECT d.refobjid FROM pg_namespace s
                           JOIN pg_depend n ON n.refclassid = 'pg_namespace'::regclass AND n.refobjid = s.oid
                           JOIN pg_depend d ON d.classid = n.classid AND d.objid = n.objid AND d.refclassid = 'pg_publication'::regclass
                          WHERE s.nspname = @schema AND n.classid = to_regclass('pg_catalog.pg_publication_namespace'))
         GROUP BY 1, 2) p

-- name: logical_slots
-- The logical replication slots of this database. PostgreSQL does not record which publications they read.
SELECT ARRAY(SELECT slot_name::text FROM pg_replication_slots WHERE slot_type = 'logical' AND database = current_database() ORDER BY 1)

-- name: dump_readers
-- The roles whose pg_dump fails on @relations of @schema, or will once Queen is installed there: of the owner of the database and
-- the owners of tables other than those of Queen's installations @installations. Then those of them that own such a table and may read all
-- tables and sequences, the owner of Queen's tables, and whether the schema has other tables.
WITH ours AS (
    SELECT c.oid, c.relkind, c.relowner, c.relnamespace FROM pg_class c JOIN pg_namespace s ON s.oid = c.relnamespace
     WHERE s.nspname = @schema AND s.nspname = ANY (@installations::name[])
       AND (c.relname = ANY (@relations::name[])
            OR c.relkind = 'S' AND c.oid IN (SELECT d.objid FROM pg_depend d JOIN pg_class t ON t.oid = d.refobjid
                                              WHERE d.classid = 'pg_class'::regclass AND d.refclassid = d.classid AND t.relname = ANY (@relations::name[])))
), others AS (
    SELECT c.relowner, s.nspname FROM pg_class c JOIN pg_namespace s ON s.oid = c.relnamespace
     WHERE c.relkind IN ('r', 'p') AND s.nspname !~ '^(pg_|information_schema$)' AND NOT (s.nspname = ANY (@installations::name[]) AND c.relname = ANY (@relations::name[]))
), owners(id) AS (
    SELECT relowner FROM others UNION SELECT datdba FROM pg_database WHERE datname = current_database()
), failing AS (
    SELECT r.id, pg_get_userbyid(r.id)::text AS name FROM owners r
     WHERE CASE WHEN @schema = ANY (@installations::name[])
                THEN EXISTS (SELECT FROM ours o
                              WHERE NOT (has_schema_privilege(r.id, o.relnamespace, 'USAGE') AND has_table_privilege(r.id, o.oid, 'SELECT')))
                ELSE NOT (pg_has_role(r.id, current_user, 'USAGE') OR pg_has_role(r.id, 'pg_read_all_data', 'USAGE')
                          OR EXISTS (SELECT FROM pg_default_acl d LEFT JOIN pg_namespace s ON s.oid = d.defaclnamespace, aclexplode(d.defaclacl) a
                                      WHERE pg_get_userbyid(d.defaclrole) = current_user AND COALESCE(s.nspname, @schema) = @schema AND d.defaclobjtype = 'r'
                                        AND a.privilege_type = 'SELECT' AND (a.grantee = 0 OR pg_has_role(r.id, a.grantee, 'USAGE'))))
           END
)
SELECT ARRAY(SELECT r.name FROM failing r ORDER BY 1),
       ARRAY(SELECT r.name FROM failing r
              WHERE EXISTS (SELECT FROM others o WHERE pg_has_role(r.id, o.relowner, 'USAGE'))
                AND NOT EXISTS (SELECT FROM pg_class c JOIN pg_namespace s ON s.oid = c.relnamespace
                                 WHERE c.relkind IN ('r', 'p', 'S') AND s.nspname !~ '^(pg_|information_schema$)'
                                   AND NOT (has_schema_privilege(r.id, s.oid, 'USAGE') AND has_table_privilege(r.id, c.oid, 'SELECT'))
                                   AND NOT EXISTS (SELECT FROM pg_depend d WHERE d.classid = 'pg_class'::regclass AND d.objid = c.oid AND d.deptype = 'e'))
              ORDER BY 1),
       COALESCE((SELECT pg_get_userbyid(relowner) FROM ours LIMIT 1), current_user)::text,
       EXISTS (SELECT FROM others WHERE nspname = @schema)
