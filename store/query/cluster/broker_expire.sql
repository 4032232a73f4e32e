-- Dates the heartbeat of broker $1, process $2, back by $3 milliseconds.
UPDATE brokers SET heartbeat_at = clock_timestamp() - $3::bigint * interval '1 millisecond' WHERE id = $1 AND instance = $2
