-- The publications that cover any of the tables $2 of schema $1, as a JSON array. The view
-- resolves FOR ALL TABLES and FOR TABLES IN SCHEMA.
SELECT coalesce(json_agg(p ORDER BY name), '[]')
  FROM (SELECT p.pubname AS name, p.puballtables AS "allTables", count(*) AS tables
          FROM pg_publication p JOIN pg_publication_tables t ON t.pubname = p.pubname
         WHERE t.schemaname = $1 AND t.tablename = ANY ($2::name[])
         GROUP BY 1, 2) p
