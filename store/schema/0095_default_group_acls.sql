-- Taking the jobs of a queue's default group now needs an ACL. Read on the topic used to be enough, so each principal
-- that has it gets read on the group __QUEUE_MODE__:QUEUE, unless it is denied exactly that. Release 0.7.0 ignores such an allow.
--
-- The numbers are Kafka's. Kinds: 2 topic, 3 group. Patterns: 3 literal, 4 prefixed. Operations: 2 all, 3 read.
DO $$
BEGIN
    UPDATE access_state SET version = gen_random_uuid();
    INSERT INTO acls (kind, pattern, name, principal, host, operation, allow)
    SELECT 3, g.pattern, g.name, a.principal, a.host, 3, true
      FROM acls a
     CROSS JOIN LATERAL (SELECT a.pattern = 3 AND a.name = '*' AS every) t
     CROSS JOIN LATERAL (SELECT CASE WHEN t.every THEN 4 ELSE a.pattern END AS pattern,
                                '__QUEUE_MODE__:' || CASE WHEN t.every THEN '' ELSE a.name END AS name) g
     WHERE a.kind = 2 AND a.allow AND a.operation IN (2, 3) AND octet_length(g.name) <= 1000
       AND NOT EXISTS (SELECT FROM acls d WHERE (d.kind, d.pattern, d.name, d.principal, d.host, d.operation, d.allow) =
                                                (3, g.pattern, g.name, a.principal, a.host, 3, false))
        ON CONFLICT DO NOTHING;
END
$$;
