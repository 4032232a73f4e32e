-- Describes the function $1 as JSON, for the type description. The object is empty if there is none with one jsonb parameter.
SELECT COALESCE((
    SELECT json_build_object('oid', p.oid::bigint, 'name', format('%s.%I', p.pronamespace::regnamespace, p.proname), 'kind', p.prokind)::text
      FROM pg_catalog.pg_proc p WHERE p.oid = to_regprocedure($1::text || '(jsonb)')), '{}')
