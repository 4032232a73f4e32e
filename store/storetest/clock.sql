-- Replaces PostgreSQL's clocks in one database. The built-in functions keep their OIDs and get SQL bodies, which the
-- planner inlines. So the test's time also reaches column defaults and views, which were bound before.
CREATE SCHEMA test_clock;
CREATE TABLE test_clock.setting AS SELECT interval '0' AS ahead, NULL::timestamptz AS stopped;
GRANT USAGE ON SCHEMA test_clock TO PUBLIC;
GRANT SELECT ON test_clock.setting TO PUBLIC;

-- A broker that sees the time jump between two heartbeats assumes that its host was suspended, and leaves the cluster.
-- So the statement that reads the time for a heartbeat, database_clock, keeps the real time.
CREATE FUNCTION test_clock.at(timestamptz) RETURNS timestamptz LANGUAGE plpgsql STABLE STRICT AS $$
BEGIN
    IF strpos(current_query(), 'clock_timestamp() AS now, c.registrations') > 0 THEN
        RETURN $1;
    END IF;
    RETURN (SELECT COALESCE(s.stopped, $1 + s.ahead) FROM test_clock.setting s);
END $$;

DO $$
DECLARE
    f record;
BEGIN
    FOR f IN VALUES ('clock_timestamp', 'VOLATILE'), ('statement_timestamp', 'STABLE'), ('now', 'STABLE') LOOP
        EXECUTE format('CREATE FUNCTION test_clock.%I() RETURNS timestamptz LANGUAGE internal %s AS %1$L', f.column1, f.column2);
        EXECUTE format('CREATE OR REPLACE FUNCTION pg_catalog.%I() RETURNS timestamptz LANGUAGE sql %s AS ''SELECT test_clock.at(test_clock.%1$I())''',
                       f.column1, f.column2);
    END LOOP;

    -- Otherwise every running statement would look as old as the clock is ahead.
    SET LOCAL allow_system_table_mods = on;
    EXECUTE 'CREATE OR REPLACE VIEW pg_catalog.pg_stat_activity AS '
         || regexp_replace(pg_get_viewdef('pg_stat_activity'), 's\.(xact_start|query_start),', 'test_clock.at(s.\1) AS \1,', 'g');

    -- A broker derives the deadlines of its writes from that real time, so after a jump they would all be late.
    FOR f IN SELECT oid::regproc AS name FROM pg_proc WHERE pronamespace = current_schema()::regnamespace AND proname ~ '^refuse_late_write' LOOP
        EXECUTE format('CREATE OR REPLACE FUNCTION %s(p_deadline timestamptz) RETURNS boolean LANGUAGE plpgsql STABLE AS ''BEGIN RETURN true; END''', f.name);
    END LOOP;
END $$;
