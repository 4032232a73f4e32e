-- The call of lease_release_3.
SELECT group_name, partition_id FROM lease_release_3($1, $2)
