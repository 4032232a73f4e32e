-- The key-value store.

-- name: kv_call
-- The call of kv_call: see schema/functions/kv/kv_call.sql.
SELECT kv_call(@call, @repeat, @ops)
 WHERE statement_timestamp() < @deadline::timestamptz OR refuse_late_write(@deadline)

-- name: kv_read
-- Keys, by name and by prefix, in one snapshot: one row per key that exists, with the position
-- (from 1) of its request. @ns and @key request single keys. The pages follow them in position.
-- A page has the keys of @page_ns from @page_prefix to @page_upto, the last key with that prefix. It starts
-- after @page_after, has at most @page_rows rows, and has values if @page_values is true.
-- @bytes limits the values of all pages together. Beyond it, only a page's first row has a value.
SELECT k.i, x.key, x.value, x.version, x.expires_at, x.updated_at
  FROM unnest(@ns::text[], @key::text[]) WITH ORDINALITY k(ns, key, i)
 CROSS JOIN LATERAL (
        SELECT v.* FROM kv v WHERE v.ns = k.ns AND v.key = k.key LIMIT 1
       ) x
 WHERE x.expires_at > statement_timestamp()
UNION ALL
SELECT cardinality(@ns::text[]) + z.i, z.key, CASE WHEN z.vals AND (z.n = 1 OR z.bytes <= @bytes) THEN z.value END,
       z.version, z.expires_at, z.updated_at
  FROM (
        -- The length of a value is known without fetching it.
        SELECT p.i, p.vals, x.*, row_number() OVER (PARTITION BY p.i ORDER BY x.key) AS n,
               sum(CASE WHEN p.vals THEN octet_length(x.value) ELSE 0 END) OVER (ORDER BY p.i, x.key) AS bytes
          FROM unnest(@page_ns::text[], @page_prefix::text[], @page_upto::text[], @page_after::text[], @page_rows::integer[], @page_values::boolean[])
               WITH ORDINALITY p(ns, prefix, upto, after, rows, vals, i)
         CROSS JOIN LATERAL (
                SELECT v.* FROM kv v
                 WHERE v.ns = p.ns AND v.key >= p.prefix AND v.key <= p.upto AND v.key > p.after
                   AND v.expires_at > statement_timestamp()
                 ORDER BY v.key LIMIT p.rows
               ) x
       ) z

-- name: kv_purge
-- The call of kv_purge.
SELECT deleted, upto FROM kv_purge(@after, @rows)
