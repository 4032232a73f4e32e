-- Runs in the template. Returns a script that restores the template's rows and sequences in a used copy.
-- Triggers and foreign keys are off meanwhile.
WITH tables AS (
    SELECT format('old_schema.%I', relname) AS name,
           (xpath('//content/text()', query_to_xml(
               format('SELECT encode(convert_to(json_agg(t)::text, ''UTF8''), ''hex'') AS content FROM %s t', oid::regclass),
               false, true, '')))[1]::text AS content
      FROM pg_class
     WHERE relnamespace = 'queen_template'::regnamespace AND relkind = 'r'
)
SELECT concat_ws(E';\n',
    'SET session_replication_role = replica',
    (SELECT format('DO $$ DECLARE t text; BEGIN FOREACH t IN ARRAY %L::text[] LOOP
                      IF pg_relation_size(t) > 0 THEN EXECUTE ''DELETE FROM '' || t; END IF; END LOOP; END $$', array_agg(name)) FROM tables),
    (SELECT string_agg(format('INSERT INTO %1$s OVERRIDING SYSTEM VALUE SELECT * FROM json_populate_recordset(NULL::%1$s, %2$L)',
                              name, convert_from(decode(content, 'hex'), 'UTF8')), E';\n')
       FROM tables WHERE content IS NOT NULL),
    (SELECT string_agg(format('SELECT setval(%L, %s, %L)', format('old_schema.%I', sequencename),
                              COALESCE(last_value, start_value), last_value IS NOT NULL), E';\n')
       FROM pg_sequences WHERE schemaname = 'queen_template'),
    'RESET session_replication_role',
    'SELECT pg_stat_reset()')
