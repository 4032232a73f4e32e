-- Describes the session, and Queen's installation in schema $1. It reads only the catalog, so it needs no privilege.
SELECT current_database()::text, quote_literal(quote_ident(current_user)),
       EXISTS (SELECT FROM pg_catalog.pg_class c WHERE c.relnamespace = n.oid AND c.relname = 'log_segments'),
       p.oid IS NOT NULL,
       (has_schema_privilege(n.oid, 'USAGE') AND has_function_privilege(p.oid, 'EXECUTE')) IS TRUE
  FROM (SELECT) one
  LEFT JOIN pg_catalog.pg_namespace n ON n.nspname = $1::name
  LEFT JOIN pg_catalog.pg_proc p ON p.pronamespace = n.oid AND p.proname = 'sink_ack'
