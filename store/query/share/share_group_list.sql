-- The names of all share groups. Index: share_groups_pkey.
SELECT group_name FROM share_groups ORDER BY group_name
