-- The schema registry.

-- name: registry_subject
-- What a change to a subject starts from. The revisions are the argument of registry_begin. Locks: none. Indexes: the primary keys.
SELECT ARRAY[s.revision, g.revision] AS revisions, COALESCE(s.settings, '{}') AS own, COALESCE(g.settings, '{}') AS global,
       COALESCE((SELECT v.version FROM registry_versions v WHERE v.subject = @subject ORDER BY v.version DESC LIMIT 1), 0) AS last
  FROM (SELECT) one LEFT JOIN registry_subjects s ON s.subject = @subject LEFT JOIN registry_subjects g ON g.subject = ''

-- name: registry_subjects_from
-- Up to @limit subjects from @from on, each with its latest version. That is a soft-deleted one only if all are.
-- Locks: none. Indexes: the primary keys.
SELECT s.subject, v.version, v.schema_id AS id, v.deleted FROM registry_subjects s
 CROSS JOIN LATERAL ((SELECT v.version, v.schema_id, v.deleted FROM registry_versions v WHERE v.subject = s.subject AND NOT v.deleted ORDER BY v.version DESC LIMIT 1)
                     UNION ALL
                     (SELECT v.version, v.schema_id, v.deleted FROM registry_versions v WHERE v.subject = s.subject ORDER BY v.version DESC LIMIT 1)
                     ORDER BY deleted LIMIT 1) v
 WHERE s.subject >= @from ORDER BY s.subject LIMIT @limit

-- name: registry_summaries
-- For each pair of a subject and a schema id, in their order: the schema's type and the settings. A document begins with
-- its type, so only its start is read. Locks: none. Indexes: the primary keys.
SELECT COALESCE((SELECT split_part(left(d.document, 40), '"', 4) FROM registry_schemas d WHERE d.id = e.id), '') AS type,
       COALESCE((SELECT s.settings FROM registry_subjects s WHERE s.subject = e.subject), '{}') AS own,
       COALESCE((SELECT g.settings FROM registry_subjects g WHERE g.subject = ''), '{}') AS global
  FROM unnest(@subjects::text[], @ids::integer[]) WITH ORDINALITY e (subject, id, n) ORDER BY e.n

-- name: registry_versions_of_subjects
-- Locks: none. Index: registry_versions_pkey.
SELECT v.subject, v.version, v.schema_id AS id, v.deleted FROM unnest(@subjects::text[]) e (subject)
 CROSS JOIN LATERAL (SELECT * FROM registry_versions v WHERE v.subject = e.subject OFFSET 0) v ORDER BY v.subject, v.version

-- name: registry_small_versions
-- Those of the versions @versions of @subjects whose documents have at most @bytes, with their schemas. Locks: none. Indexes: the primary keys.
SELECT v.subject, v.version, v.deleted, s.id, COALESCE(s.imported_guid, s.fingerprint) AS guid, s.fingerprint, s.document
  FROM unnest(@subjects::text[], @versions::integer[]) e (subject, version)
 CROSS JOIN LATERAL (SELECT * FROM registry_versions v WHERE v.subject = e.subject AND v.version = e.version LIMIT 1) v
 CROSS JOIN LATERAL (SELECT * FROM registry_schemas s WHERE s.id = v.schema_id AND octet_length(s.document) <= @bytes LIMIT 1) s

-- name: registry_versions_of_schema
-- They are not sorted, because that could make a plan scan the primary key. Locks: none. Index: registry_versions_schema.
SELECT v.subject, v.version, v.schema_id AS id, v.deleted FROM registry_versions v WHERE v.schema_id = @id

-- name: registry_version
-- The newest version of a subject from @first to @last, with its schema. Locks: none. Indexes: the primary keys.
SELECT v.subject, v.version, v.deleted, s.id, COALESCE(s.imported_guid, s.fingerprint) AS guid, s.fingerprint, s.document
  FROM registry_versions v CROSS JOIN LATERAL (SELECT * FROM registry_schemas s WHERE s.id = v.schema_id LIMIT 1) s
 WHERE v.subject = @subject AND v.version BETWEEN @first AND @last AND (@deleted OR NOT v.deleted) ORDER BY v.version DESC LIMIT 1

-- name: registry_version_by_key
-- The newest version up to @last that has a lookup key, with its schema. Locks: none. Indexes: registry_versions_lookup, registry_schemas_pkey.
SELECT v.subject, v.version, v.deleted, s.id, COALESCE(s.imported_guid, s.fingerprint) AS guid, s.fingerprint, s.document
  FROM registry_versions v CROSS JOIN LATERAL (SELECT * FROM registry_schemas s WHERE s.id = v.schema_id LIMIT 1) s
 WHERE v.lookup_key = @key AND -v.version >= -(@last::integer) AND (@deleted OR NOT v.deleted) ORDER BY -v.version LIMIT 1

-- name: registry_schema
-- A schema, with any one of its versions. Locks: none. Indexes: registry_schemas_pkey, registry_versions_schema.
SELECT v.subject, v.version, v.deleted, s.id, COALESCE(s.imported_guid, s.fingerprint) AS guid, s.fingerprint, s.document
  FROM registry_schemas s CROSS JOIN LATERAL (SELECT * FROM registry_versions v WHERE v.schema_id = s.id LIMIT 1) v
 WHERE s.id = @id

-- name: registry_ids_of_guid
-- Locks: none. Indexes: registry_schemas_fingerprint, registry_schemas_imported_guid.
SELECT s.id FROM registry_schemas s WHERE s.imported_guid = @guid AND s.document IS NOT NULL
UNION ALL
SELECT s.id FROM registry_schemas s WHERE s.fingerprint = @guid AND s.document IS NOT NULL

-- name: registry_referrers
-- The schemas of live versions that refer to a version. Locks: none. Indexes: registry_references_pkey, registry_versions_schema.
SELECT r.schema_id FROM registry_references r CROSS JOIN LATERAL (SELECT FROM registry_versions v WHERE v.schema_id = r.schema_id AND NOT v.deleted LIMIT 1) v
 WHERE r.subject = @subject AND r.version = @version ORDER BY r.schema_id

-- name: registry_users
-- For each of @subjects, the subjects with a version that refers to one of its versions, directly or through others. Soft-deleted
-- versions count, because records still have their ids. Locks: none. Indexes: registry_references_pkey, registry_versions_schema.
WITH RECURSIVE users (used, subject, version) AS (
    SELECT e.subject COLLATE "C", v.subject, v.version FROM unnest(@subjects::text[]) e (subject)
     CROSS JOIN LATERAL (SELECT r.schema_id FROM registry_references r WHERE r.subject = e.subject OFFSET 0) r
     CROSS JOIN LATERAL (SELECT v.subject, v.version FROM registry_versions v WHERE v.schema_id = r.schema_id OFFSET 0) v
    UNION
    SELECT u.used, v.subject, v.version FROM users u
     CROSS JOIN LATERAL (SELECT r.schema_id FROM registry_references r WHERE r.subject = u.subject AND r.version = u.version OFFSET 0) r
     CROSS JOIN LATERAL (SELECT v.subject, v.version FROM registry_versions v WHERE v.schema_id = r.schema_id OFFSET 0) v
)
SELECT u.used AS subject, array_agg(DISTINCT u.subject) AS users FROM users u GROUP BY u.used

-- name: registry_conflict
-- The call of registry_conflict.
SELECT COALESCE(registry_conflict(p_id => @id, p_guid => @guid, p_fingerprint => @fingerprint, p_reuse => @reuse), '')

-- name: registry_add
-- The call of registry_add.
SELECT registry_add(p_call => @call, p_subject => @subject, p_revisions => @revisions, p_settings => @settings, p_version => @version,
                    p_lookup_key => @lookup_key, p_fingerprint => @fingerprint, p_document => @document, p_references => @references,
                    p_id => @id, p_guid => @guid, p_deleted => @deleted, p_reuse => @reuse)

-- name: registry_delete
-- The call of registry_delete.
SELECT registry_delete(p_call => @call, p_subject => @subject, p_revisions => @revisions, p_settings => @settings,
                       p_first => @first, p_last => @last, p_permanent => @permanent)

-- name: registry_configure
-- Replaces the settings of a subject. Locks: those of registry_begin.
SELECT COALESCE(registry_begin(p_call => @call, p_subject => @subject, p_revisions => @revisions),
                registry_end(p_call => @call, p_subject => @subject, p_settings => @settings, p_result => '{}'))

-- name: registry_skip_ids
-- Makes new ids jump, as the import of a schema does. It is idempotent. Locks: the row of registry_state.
UPDATE registry_state SET epoch = 0 WHERE one RETURNING true
