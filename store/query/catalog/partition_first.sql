-- Creates the first partition of a queue that has none.
SELECT partition_first_1($1, $2)
