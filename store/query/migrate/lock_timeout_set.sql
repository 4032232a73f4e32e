-- Sets this session's lock timeout to $1 milliseconds. 0 means no timeout.
SELECT set_config('lock_timeout', $1::bigint::text, false)
