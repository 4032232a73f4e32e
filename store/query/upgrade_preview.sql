-- What the upgrade from the previous release will touch. These statements run on that release's schema, so they call no function
-- of Queen. They lock no rows. Each returns columns of store.Touched, in the order in which they are shown.
--
-- Where a migration decides who is touched, its own query replaces the placeholder. See previewStatement.

-- name: preview_settings
-- Limits the load of one statement on a busy server, until the transaction ends.
SELECT set_config('statement_timeout', '20s', true), set_config('lock_timeout', '1s', true),
       set_config('max_parallel_workers_per_gather', '0', true), set_config('jit', 'off', true)

-- name: preview_table_bytes
-- The size of those of @tables that exist.
SELECT COALESCE(sum(pg_total_relation_size(to_regclass(t))), 0)::bigint FROM unnest(@tables::text[]) t

-- name: preview_workers
-- The queues whose workers the migration records, with the groups that it adds to retention_groups. Then those of them that begin to hold
-- ids for a Kafka consumer group, and the queues that will wait for a default group that has never read them. The three findings
-- share a statement, because the migration's query reads every partition of these queues.
WITH recorded AS MATERIALIZED (
    SELECT c.* FROM jsonb_to_recordset((SELECT NULL::jsonb /* the migration's query */)) c(id bigint, workers text[], others text[])
)
SELECT 'recorded workers' AS finding, q.name, array_replace(r.workers, chr(1), '') AS items, array_replace(r.others, chr(1), '') AS others
  FROM recorded r JOIN queues q ON q.id = r.id
 UNION ALL
SELECT 'Kafka workers', q.name, r.workers, NULL
  FROM recorded r JOIN queues q ON q.id = r.id
 WHERE q.dedup_until_completed
   AND NOT EXISTS (SELECT FROM subscriptions b WHERE b.queue_id = q.id AND b.group_name = ANY (r.workers) AND b.protocol = 'http')
 UNION ALL
SELECT 'no workers', q.name, NULL, NULL
  FROM queues q LEFT JOIN recorded r ON r.id = q.id
 WHERE r.id IS NULL AND q.deleted_at IS NULL AND q.worker_groups = '{}' AND (q.delete_completed OR q.retention_groups <> '{}')
   AND q.cleanup_delete AND NOT q.retention_disabled AND NOT q.mirrored AND chr(1) <> ALL (q.retention_groups)
   AND NOT EXISTS (SELECT FROM subscriptions b WHERE b.queue_id = q.id AND b.group_name = chr(1))
 ORDER BY name

-- name: preview_kafka_commits
-- The HTTP groups whose offset a Kafka client has written last, outside job queues. It reads the table cursors once.
SELECT q.name, array_agg(replace(b.group_name, chr(1), '') ORDER BY b.group_name) AS items
  FROM (SELECT DISTINCT p.queue_id, c.group_name FROM cursors c JOIN log_partitions p ON p.id = c.partition_id
         WHERE c.kafka AND c.group_name IN (SELECT x.group_name FROM subscriptions x WHERE x.protocol = 'http')) k
  JOIN subscriptions b USING (queue_id, group_name) JOIN queues q ON q.id = b.queue_id
 WHERE b.protocol = 'http' AND q.deleted_at IS NULL AND NOT q.unordered AND q.max_deliveries = 0
 GROUP BY q.name ORDER BY q.name

-- name: preview_future_starts
-- The groups that start at a time in the future.
SELECT q.name, array_agg(replace(b.group_name, chr(1), '') ORDER BY b.group_name) AS items
  FROM subscriptions b JOIN queues q ON q.id = b.queue_id
 WHERE q.deleted_at IS NULL AND b.created_at > clock_timestamp() AND isfinite(b.created_at)
 GROUP BY q.name ORDER BY q.name

-- name: preview_dead_letters
-- The groups with dead letters that dead_letters_replay will refuse as unknown or kafka. It reads the table dead_letters once.
SELECT q.name, array_agg(replace(d.group_name, chr(1), '') ORDER BY d.group_name) AS items
  FROM (SELECT DISTINCT x.queue_id, x.group_name FROM dead_letters x WHERE x.replay IS NULL) d
  JOIN queues q ON q.id = d.queue_id LEFT JOIN subscriptions b USING (queue_id, group_name)
 WHERE q.deleted_at IS NULL AND (b.kind IS NULL OR b.kind = 'ordered' AND b.protocol = 'kafka')
 GROUP BY q.name ORDER BY q.name

-- name: preview_dedup_source
-- The queues that take a message's id from its key or a header.
SELECT q.name FROM queues q WHERE q.deleted_at IS NULL AND q.dedup_source <> 'none' ORDER BY q.name

-- name: preview_rejected
-- The queues that have rejected a push from SQL or a timer. Index: timers_failing.
SELECT r.queue AS name FROM outbox_rejected r UNION SELECT t.queue FROM timers t WHERE t.attempts > 0 ORDER BY name

-- name: preview_timer_keys
-- The first timer of each queue whose key has the prefix of delayed jobs. The queue need not exist. Index: timers_pkey.
WITH RECURSIVE used(queue) AS (
    SELECT min(t.queue) FROM timers t
     UNION ALL
    SELECT (SELECT min(t.queue) FROM timers t WHERE t.queue > u.queue) FROM used u WHERE u.queue IS NOT NULL
)
SELECT u.queue AS name, ARRAY[k.timer_key] AS items
  FROM used u
 CROSS JOIN LATERAL (SELECT t.timer_key FROM timers t WHERE t.queue = u.queue AND t.timer_key >= 'queen-job:' ORDER BY t.timer_key LIMIT 1) k
 WHERE k.timer_key ^@ 'queen-job:'
 ORDER BY u.queue

-- name: preview_timer_ids
-- For each queue that deduplicates for a time, and each rule, the first repeating timer with a fixed id. others has the rule and the
-- window in seconds, which is empty if the queue does not exist yet. It reads the table timers once.
SELECT t.queue AS name, ARRAY[min(t.timer_key)] AS items, ARRAY[convert_from(t.headers[1], 'UTF8'), COALESCE(q.dedup_window_seconds::text, '')] AS others
  FROM timers t LEFT JOIN queues q ON q.name = t.queue AND q.deleted_at IS NULL
 WHERE t.txn = '' AND t.headers[2] IS NOT NULL AND (q.id IS NULL OR q.dedup_window_seconds > 0 AND NOT q.dedup_until_completed)
 GROUP BY t.queue, t.headers[1], q.dedup_window_seconds ORDER BY name, items

-- name: preview_cron_steps
-- For each queue, the first repeating timer whose weekdays have a descending range with a step. It reads the table timers once.
-- A day's number and its name stand in the same four characters of the list.
SELECT t.queue AS name, ARRAY[min(t.timer_key)] AS items
  FROM timers t, regexp_matches(lower(CASE WHEN t.txn = '' THEN split_part(convert_from(t.headers[1], 'UTF8')::json ->> 'cron', ' ', 5) END),
                                '([a-z]{3}|\d)-([a-z]{3}|\d)/(?!1(?:,|$))', 'g') r(ends)
 WHERE t.txn = '' AND strpos('...0sun1mon2tue3wed4thu5fri6sat7', r.ends[1]) / 4 > strpos('...0sun1mon2tue3wed4thu5fri6sat7', r.ends[2]) / 4
 GROUP BY t.queue ORDER BY name

-- name: preview_kept_windows
-- The topics whose dedup window the migration fixes at 0.
SELECT x.name FROM queues x WHERE x.id IN (SELECT NULL::bigint /* the migration's query */) ORDER BY x.name

-- name: preview_key_hash
-- The topics that the migration gives the key hash any.
SELECT x.name FROM queues x WHERE x.id IN (SELECT NULL::bigint /* the migration's query */) ORDER BY x.name

-- name: preview_zero_retention
-- The queues with retention.ms=0.
SELECT q.name FROM queues q WHERE q.deleted_at IS NULL AND q.retention_ms = 0 ORDER BY q.name

-- name: preview_anonymous
-- The enabled superusers with a password, if ANONYMOUS is a superuser too.
SELECT u.name FROM access_users u
 WHERE u.name <> 'ANONYMOUS' AND u.superuser AND u.name NOT IN (SELECT d.name FROM access_disabled d)
   AND EXISTS (SELECT FROM scram_credentials c WHERE c.user_name = u.name)
   AND EXISTS (SELECT FROM access_users a WHERE a.name = 'ANONYMOUS' AND a.superuser)
 ORDER BY u.name

-- name: preview_default_group_acls
-- The principals that the migration allows to read default groups, with the names in their new ACLs. A star marks a prefix.
SELECT n.principal AS name, array_agg(DISTINCT n.name || CASE n.pattern WHEN 4 THEN '*' ELSE '' END) AS items
  FROM ((SELECT kind, pattern, name, principal, host, operation, allow FROM acls /* the migration's query */)
        EXCEPT SELECT kind, pattern, name, principal, host, operation, allow FROM acls) n(kind, pattern, name, principal)
 GROUP BY n.principal ORDER BY n.principal

-- name: preview_subjects
-- The subjects with a hyphen that the previous release shares. Without any ACL, it does not matter which topic they follow.
SELECT DISTINCT v.subject AS name FROM registry_versions v
 WHERE NOT v.deleted AND v.subject LIKE '%-%' AND v.subject !~ '.-(key|value)$' AND EXISTS (SELECT FROM acls)
 ORDER BY name

-- name: preview_protobuf
-- The Protobuf subjects whose latest version has a message somewhere after a map. items has its text. others has the name and the text of
-- each direct or indirect reference, after those that it refers to.
SELECT l.subject AS name, ARRAY[s.document::json ->> 'schema'] AS items, ARRAY(
           WITH RECURSIVE reached(name, id, depth) AS (
               SELECT '', s.id, 0
                UNION
               SELECT f.ref ->> 'name', v.schema_id, r.depth + 1
                 FROM reached r JOIN registry_schemas x ON x.id = r.id
                CROSS JOIN LATERAL json_array_elements(x.document::json -> 'references') f(ref)
                 JOIN registry_versions v ON v.subject = f.ref ->> 'subject' AND v.version = (f.ref ->> 'version')::integer
                WHERE r.depth < 100)
           SELECT e.part
             FROM (SELECT r.name, r.id, max(r.depth) AS depth FROM reached r WHERE r.depth > 0 GROUP BY r.name, r.id) r
             JOIN registry_schemas x ON x.id = r.id
            CROSS JOIN LATERAL unnest(ARRAY[r.name, x.document::json ->> 'schema']) WITH ORDINALITY e(part, n)
            ORDER BY r.depth DESC, r.id, r.name, e.n) AS others
  FROM (SELECT DISTINCT ON (v.subject) v.subject, v.schema_id FROM registry_versions v WHERE NOT v.deleted ORDER BY v.subject, v.version DESC) l
  JOIN registry_schemas s ON s.id = l.schema_id
 WHERE s.document LIKE '%"schemaType":"PROTOBUF"%map%message%'
 ORDER BY name

-- name: preview_public_functions
-- The functions that PUBLIC may call, and that will ask for a role's own grant.
SELECT DISTINCT p.proname::text AS name FROM pg_proc p
 WHERE p.pronamespace = quote_ident(current_schema())::regnamespace AND p.prosecdef AND has_function_privilege('public', p.oid, 'EXECUTE')
   AND p.proname = ANY ('{push, push_bytes, schedule, schedule_bytes, cancel_timer, complete, complete_batch, outbox_retry, outbox_discard, consumer_lag_rows}')
 ORDER BY name

-- name: preview_table_grants
-- The roles with a grant on the log that the default privileges of its owner will not give them on new tables.
SELECT DISTINCT pg_get_userbyid(a.grantee)::text AS name FROM pg_class c, aclexplode(c.relacl) a
 WHERE c.oid = 'log_segments'::regclass AND a.privilege_type IN ('SELECT', 'INSERT')
   AND CASE WHEN a.grantee <> 0 THEN NOT pg_has_role(a.grantee, c.relowner, 'USAGE') AND NOT EXISTS (
           SELECT FROM pg_default_acl d, aclexplode(d.defaclacl) e
            WHERE d.defaclrole = c.relowner AND d.defaclnamespace IN (0, c.relnamespace) AND d.defaclobjtype = 'r' AND e.privilege_type = a.privilege_type
              AND CASE WHEN e.grantee = 0 THEN true ELSE pg_has_role(a.grantee, e.grantee, 'USAGE') END) END
 ORDER BY name
