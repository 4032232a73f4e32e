-- Users, ACLs and client quotas.

-- name: access_read
-- All users, ACLs and client quotas from one snapshot, or no row if they are at version @known.
SELECT s.version, s.secret,
       (SELECT json_agg(json_build_object('name', u.name, 'superuser', u.superuser, 'credentials',
                   (SELECT json_agg(json_build_object(
                               'mechanism', c.mechanism, 'salt', encode(c.salt, 'base64'), 'iterations', c.iterations,
                               'stored_key', encode(c.stored_key, 'base64'), 'server_key', encode(c.server_key, 'base64'),
                               'from_client', c.from_client)
                               ORDER BY c.mechanism)
                      FROM scram_credentials c WHERE c.user_name = u.name)))
          FROM access_users u),
       (SELECT json_agg(a) FROM acls a),
       (SELECT json_agg(q) FROM client_quotas q),
       (SELECT array_agg(d.name) FROM access_disabled d WHERE NOT d.removed),
       (SELECT array_agg(d.name) FROM access_disabled d WHERE d.removed),
       (SELECT json_object_agg(d.name, d.times) FROM access_disablings d)
  FROM access_state s
 WHERE s.one AND s.version <> @known

-- name: access_change
-- Changes users, ACLs and client quotas.
SELECT access_change(@call, @version, @change)
