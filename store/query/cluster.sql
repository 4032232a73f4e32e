-- Brokers, coordinator slots, and the records and configs of Kafka groups.

-- name: broker_register
-- The call of broker_register.
SELECT r.taken, (r.broker).id, (r.broker).instance, (r.broker).host, (r.broker).port, (r.broker).peer_addr, (r.broker).version,
       (r.broker).functions, (r.broker).started_at, (r.broker).heartbeat_at
  FROM broker_register(
       p_wanted => @wanted, p_instance => @instance, p_previous => @previous, p_host => @host, p_port => @port,
       p_peer => @peer, p_version => @version, p_functions => @functions, p_listeners => @listeners, p_peer_key => @peer_key,
       p_http_needs_login => @http_needs_login, p_forwarding => @forwarding, p_dead_ms => @dead_ms) r

-- name: broker_heartbeat
-- Records a heartbeat of broker @id, process @instance. It returns no row if that process has lost the id. Otherwise it returns values
-- that can change under an open connection: the count of heartbeats, which goes back if commits were lost, whether commits
-- are durable (see server_check), the backend's process id, and whether epoch_marker has its row.
SELECT beats,
       current_setting('fsync') = 'on' AND (current_setting('full_page_writes') = 'on' OR EXISTS (SELECT FROM pg_proc WHERE proname = 'aurora_version')),
       pg_backend_pid(), EXISTS (SELECT FROM epoch_marker WHERE one)
  FROM broker_beat(@id, @instance, 1) beats

-- name: broker_extend
-- Moves the heartbeat of a broker to the present, without waiting for the disk or the standby. A broker calls it right after
-- a heartbeat that was slow to commit, and so is old already. A crash may lose the change, but also ends the writes that
-- were sent under it. Locks: its row of brokers. Index: brokers_pkey.
SELECT @id::integer FROM broker_beat(p_id => @id, p_instance => @instance, p_beats => 0) WHERE set_config('synchronous_commit', 'off', true) = 'off'

-- name: broker_list
-- The brokers with a heartbeat in the last @dead_ms milliseconds, by id. One far ahead
-- comes from a clock that was set back since. A heartbeat that was copied with the
-- database does not count. If @dead_ms is null, all rows do. The last column is a store.Endpoints.
-- A heartbeat from before this epoch is only the guess of epoch_observe. The broker's start stands in for it, so that
-- a broker on a copy of the database cannot pass for a peer. Indexes: brokers_pkey, broker_endpoints_pkey.
SELECT id, instance, host, port, peer_addr, version, functions, started_at,
       CASE WHEN inherited THEN started_at ELSE heartbeat_at END,
       (SELECT json_build_object('Listeners', e.listeners, 'PeerKey', e.peer_key, 'HTTPNeedsLogin', e.http_needs_login,
                                 'Forwarding', e.forwarding, 'Unreachable', e.unreachable, 'Busy', e.busy)
          FROM broker_endpoints e WHERE e.id = b.id AND e.instance = b.instance)
  FROM (SELECT x.*, EXISTS (SELECT FROM cluster c WHERE x.instance || '/' || x.beats = ANY (c.inherited_heartbeats)) AS inherited FROM current_brokers x) b
 WHERE @dead_ms::bigint IS NULL OR abs(extract(epoch FROM clock_timestamp() - heartbeat_at)) * 1000 < @dead_ms::bigint AND NOT inherited
 ORDER BY id

-- name: broker_delete
-- Unregisters broker @id, process @instance. Locks: its row of brokers, then that of broker_endpoints.
WITH deleted AS (DELETE FROM brokers WHERE id = @id AND instance = @instance RETURNING id)
DELETE FROM broker_endpoints WHERE id = (SELECT id FROM deleted)

-- name: broker_expire
-- Dates the heartbeat of broker @id, process @instance, back by @dead_ms milliseconds.
UPDATE brokers SET heartbeat_at = clock_timestamp() - @dead_ms::bigint * interval '1 millisecond', beats = (SELECT b.beats FROM current_brokers b WHERE b.id = @id)
 WHERE id = @id AND instance = @instance

-- name: broker_forwarding
-- Stores whether a broker is busy, and which others it cannot reach. Locks: its row of broker_endpoints. Index: broker_endpoints_pkey.
UPDATE broker_endpoints SET busy = @busy, unreachable = NULLIF(@unreachable::integer[], '{}') WHERE id = @id AND instance = @instance

-- name: broker_others
-- The count of broker registrations, and whether a process other than @instance sent a heartbeat in the last @gone_ms milliseconds.
-- If two reads find the same count and no such process, no other broker has written between them.
SELECT c.registrations, EXISTS (SELECT FROM current_brokers b WHERE b.instance <> @instance
                                   AND abs(extract(epoch FROM clock_timestamp() - b.heartbeat_at)) * 1000 < @gone_ms::bigint)
  FROM cluster c

-- name: broker_tasks_report
-- Replaces a broker's list of failing tasks. Locks: its row of broker_endpoints. Index: broker_endpoints_pkey.
UPDATE broker_endpoints SET failing_tasks = @tasks, tasks_reported_at = clock_timestamp() WHERE id = @id AND instance = @instance

-- name: broker_tasks_failing
-- The failing tasks of the brokers with a heartbeat in the last @dead_ms milliseconds, each as a store.FailingTask. A report
-- expires unless its broker repeats it, because a failover may lose the write that withdrew it.
SELECT t || jsonb_build_object('Broker', id)
  FROM current_brokers b JOIN broker_endpoints e USING (id, instance), jsonb_array_elements(e.failing_tasks) t
 WHERE abs(extract(epoch FROM clock_timestamp() - b.heartbeat_at)) * 1000 < @dead_ms::bigint
   AND e.tasks_reported_at > clock_timestamp() - interval '1 minute'
 ORDER BY id, t ->> 'Name'

-- name: slot_list
-- The slots of the group coordinator, ascending. Index: group_slots_pkey.
SELECT owner, epoch FROM group_slots ORDER BY slot

-- name: slots_assign
-- The call of slots_assign.
SELECT slots_assign(@instance, @slot, @owner, @dead_ms)

-- name: group_records_read
-- The group records of those of @slots that process @owner owns in @epochs, one row per
-- slot. A slot with stale records has version -1 and no records.
-- Indexes: group_slots_pkey, group_record_writes_pkey, group_records_pkey.
SELECT u.slot, u.epoch, COALESCE(w.version, 0), r.group_ids, r.keys, r.vals
  FROM unnest(@slots::integer[], @epochs::bigint[]) u(slot, epoch)
 CROSS JOIN LATERAL (
       SELECT s.records_valid_from FROM group_slots s WHERE s.slot = u.slot AND s.epoch = u.epoch AND s.owner = @owner LIMIT 1) s
  LEFT JOIN LATERAL (
       SELECT CASE WHEN w.slot_epoch < s.records_valid_from THEN -1
                   WHEN w.database_epoch < (SELECT c.group_records_valid_from FROM cluster c) THEN -1
                   ELSE w.version END AS version
         FROM group_record_writes w WHERE w.slot = u.slot LIMIT 1) w ON true
 CROSS JOIN LATERAL (
       SELECT array_agg(r.group_id) AS group_ids, array_agg(r.key) AS keys, array_agg(r.value) AS vals
         FROM group_records r WHERE r.slot = u.slot AND w.version > 0) r

-- name: group_records_write
-- The call of group_records_write.
SELECT group_records_write(@owner, @slot, @slot_epoch, @serial, @base, @group, @key, @value)

-- name: group_members
-- The call of group_members.
SELECT group_members(@slot, @id)

-- name: group_configs
-- The configs that are set on a group, as one object of values by name.
SELECT COALESCE((SELECT configs FROM group_configs WHERE group_name = @group), '{}')

-- name: group_configs_alter
-- The call of group_configs_alter.
SELECT FROM group_configs_alter(@call, @group, @set, @delete)

-- name: group_configs_list
-- The groups that have configs.
SELECT group_name FROM group_configs ORDER BY group_name

-- name: group_config_bounds
-- The bounds of group configs that are set, as one object of values by name.
SELECT COALESCE(jsonb_object_agg(name, value), '{}') FROM group_config_bounds

-- name: group_config_bounds_alter
-- Changes the bounds of group configs.
SELECT group_config_bounds_alter(@call, @set, @delete)
