-- The catalog version, whether a queue deleted after version $1 has already been
-- swept, and the topic ids of the others deleted after it. Index: queues_version.
SELECT c.catalog_version, c.swept_version > $1,
       ARRAY(SELECT q.topic_id FROM (SELECT x.topic_id, x.deleted_at FROM queues x WHERE x.version > $1 OFFSET 0) q
              WHERE q.deleted_at IS NOT NULL)
  FROM cluster c
