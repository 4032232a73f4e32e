-- Changes the bounds of group configs.
SELECT group_config_bounds_alter_1($1, $2, $3)
