-- The relations and types named $2 and the functions named $3 that exist in schema $1,
-- with the body of each function.
WITH s AS (SELECT oid FROM pg_namespace WHERE nspname = $1)
SELECT c.relname::text, '' FROM pg_class c, s WHERE c.relnamespace = s.oid AND c.relname = ANY ($2::name[])
UNION
SELECT t.typname::text, '' FROM pg_type t, s WHERE t.typnamespace = s.oid AND t.typname = ANY ($2::name[])
UNION
SELECT p.proname || '()', p.prosrc FROM pg_proc p, s WHERE p.pronamespace = s.oid AND p.proname = ANY ($3::name[])
ORDER BY 1
