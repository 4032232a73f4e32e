-- The call of feature_level_raise_1.
SELECT feature_level_raise_1($1, $2)
