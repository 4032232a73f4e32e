-- Creates the role for applications and gives it a schema for its tables. Existing settings of the
-- role are kept. The connection limit leaves half of the server's connections to brokers and tools.
DO $$
BEGIN
    IF to_regrole('queen_app') IS NULL THEN
        CREATE ROLE queen_app LOGIN CONNECTION LIMIT 32;
    END IF;
    GRANT CREATE ON DATABASE queen TO queen_app;
    IF to_regnamespace('public') IS NOT NULL AND to_regclass('public.schema_files') IS NULL THEN
        GRANT USAGE, CREATE ON SCHEMA public TO queen_app;
    ELSIF to_regnamespace('queen_app') IS NULL THEN -- Queen is installed in public, or public was dropped
        CREATE SCHEMA queen_app AUTHORIZATION queen_app;
        IF EXISTS (SELECT FROM pg_class WHERE relowner = to_regrole('queen_app') AND relnamespace = to_regnamespace('public')) THEN
            ALTER ROLE queen_app SET search_path = queen_app, public; -- its earlier tables stay visible
        ELSE
            ALTER ROLE queen_app SET search_path = queen_app;
        END IF;
    END IF;
END
$$
