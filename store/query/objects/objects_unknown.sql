-- Those of the objects $1 that have no row. Index: objects_pkey.
SELECT u.id FROM unnest($1::uuid[]) u(id) WHERE (SELECT true FROM objects o WHERE o.id = u.id) IS NULL
