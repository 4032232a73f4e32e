-- The offset ranges that lease $3 of group $1 holds in partition $2. Indexes: the primary keys.
SELECT ARRAY[r.first_offset, r.last_offset] FROM share_ranges r
 WHERE r.partition_id = $2 AND r.group_name = $1 AND r.state = 'acquired' AND r.member = $3 AND r.due_at > clock_timestamp()
   AND r.last_offset >= (SELECT x.start_offset FROM share_progress x WHERE x.partition_id = $2 AND x.group_name = $1 ORDER BY x.version DESC LIMIT 1)
 ORDER BY r.last_offset
