-- A write followed by standby_wait_1. Counting the result runs the write to its
-- end first, and the filter is evaluated once, even if the result is empty.
WITH result AS MATERIALIZED (
SELECT 'placeholder for the write'
)
SELECT * FROM result WHERE (SELECT standby_wait_1() FROM result HAVING count(*) >= 0)
