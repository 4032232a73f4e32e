-- Changes the configs of a group.
SELECT group_configs_alter_1($1, $2, $3, $4)
