-- Gives the settings named in $1 the values in $2, for the rest of the session.
SELECT pg_catalog.set_config(s.name, s.value, false)
  FROM ROWS FROM (pg_catalog.unnest($1::text[]), pg_catalog.unnest($2::text[])) s(name, value)
