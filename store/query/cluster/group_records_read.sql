-- The group records of those slots $2 that process $1 owns in the epochs $3, one row per
-- slot. A slot with stale records has version -1 and no records.
-- Indexes: group_slots_pkey, group_record_writes_pkey, group_records_pkey.
SELECT u.slot, u.epoch, COALESCE(w.version, 0), r.group_ids, r.keys, r.vals
  FROM unnest($2::integer[], $3::bigint[]) u(slot, epoch)
 CROSS JOIN LATERAL (
       SELECT s.records_valid_from FROM group_slots s WHERE s.slot = u.slot AND s.epoch = u.epoch AND s.owner = $1 LIMIT 1) s
  LEFT JOIN LATERAL (
       SELECT CASE WHEN w.slot_epoch < s.records_valid_from THEN -1
                   WHEN w.database_epoch < (SELECT c.group_records_valid_from FROM cluster c) THEN -1
                   ELSE w.version END AS version
         FROM group_record_writes w WHERE w.slot = u.slot LIMIT 1) w ON true
 CROSS JOIN LATERAL (
       SELECT array_agg(r.group_id) AS group_ids, array_agg(r.key) AS keys, array_agg(r.value) AS vals
         FROM group_records r WHERE r.slot = u.slot AND w.version > 0) r
