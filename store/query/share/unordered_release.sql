-- The call of unordered_release_2.
SELECT group_name, partition_id FROM unordered_release_2($1, $2)
