-- The call of lease_confirm_1.
SELECT partition_id, delivered_to, delivered_times FROM lease_confirm_1($1, $2)
