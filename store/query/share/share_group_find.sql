-- The topics of share group $1, by name; no row if there is no such group.
-- Indexes: share_groups_pkey, subscriptions_group, queues_pkey.
SELECT ARRAY(SELECT q.topic_id FROM subscriptions b
              CROSS JOIN LATERAL (SELECT x.name, x.topic_id, x.deleted_at FROM queues x WHERE x.id = b.queue_id LIMIT 1) q
              WHERE b.group_name = $1 AND q.deleted_at IS NULL ORDER BY q.name)
  FROM share_groups g WHERE g.group_name = $1
