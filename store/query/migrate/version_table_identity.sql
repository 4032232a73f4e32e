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
