-- The newest object from before the first one that has a generation. It runs once, and scans all objects.
SELECT o.id FROM objects o
 WHERE (o.id >= (SELECT x.id FROM objects x WHERE x.generation IS NOT NULL ORDER BY x.id LIMIT 1)) IS NOT TRUE
 ORDER BY o.id DESC LIMIT 1
