-- The call of unordered_extend_1.
SELECT renewed, until FROM unordered_extend_1($1, $2)
