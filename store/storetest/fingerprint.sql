-- Returns a value that changes with anything that emptying the tables does not undo: DDL, grants,
-- settings, planner statistics, and tables that have grown. Each changed catalog row has a new xmin.
WITH db AS (SELECT oid, datacl, datconnlimit, datallowconn, datdba FROM pg_database WHERE datname = current_database())
SELECT concat_ws(' ', count(*), sum(xmin::text::bigint),
                 (SELECT db::text FROM db),
                 (SELECT sum(reltuples) FROM pg_class WHERE relnamespace = $1::text::regnamespace),
                 -- Random, so that it differs even if a table was already large. Each emptying rewrites the many rows of schema_files.
                 (SELECT gen_random_uuid() FROM pg_class WHERE relnamespace = $1::text::regnamespace AND relname NOT LIKE 'schema_files%'
                     AND GREATEST(pg_relation_size(oid), pg_relation_size(reltoastrelid)) > 256 * 1024 LIMIT 1))
  FROM (SELECT xmin FROM pg_namespace
        UNION ALL SELECT xmin FROM pg_class
        UNION ALL SELECT xmin FROM pg_attribute
        UNION ALL SELECT xmin FROM pg_attrdef
        UNION ALL SELECT xmin FROM pg_constraint
        UNION ALL SELECT xmin FROM pg_index
        UNION ALL SELECT xmin FROM pg_sequence
        UNION ALL SELECT xmin FROM pg_trigger
        UNION ALL SELECT xmin FROM pg_event_trigger
        UNION ALL SELECT xmin FROM pg_rewrite
        UNION ALL SELECT xmin FROM pg_policy
        UNION ALL SELECT xmin FROM pg_proc
        UNION ALL SELECT xmin FROM pg_type
        UNION ALL SELECT xmin FROM pg_depend
        UNION ALL SELECT xmin FROM pg_default_acl
        UNION ALL SELECT xmin FROM pg_publication
        UNION ALL SELECT xmin FROM pg_statistic
        UNION ALL SELECT xmin FROM pg_db_role_setting WHERE setdatabase = (SELECT oid FROM db)) catalogs
