-- The groups that have configs.
SELECT group_name FROM group_configs ORDER BY group_name
