-- A write that does not wait for the standby. The filter is evaluated once, even if the result is empty.
WITH result AS MATERIALIZED (
SELECT 'placeholder for the write'
)
SELECT * FROM result WHERE (SELECT set_config('synchronous_commit', 'local', true) = 'local')
