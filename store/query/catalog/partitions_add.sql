-- The call of partitions_add_2: the queue after, and whether any were added.
SELECT partitions_add_2($1, $2, $3)
