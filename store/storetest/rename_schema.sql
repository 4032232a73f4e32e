-- Gives a copy of the template a schema name of its own.
ALTER SCHEMA queen_template RENAME TO new_schema;
UPDATE pg_proc SET proconfig = replace(proconfig::text, 'queen_template', 'new_schema')::text[]
 WHERE pronamespace = 'new_schema'::regnamespace;
