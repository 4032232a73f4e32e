-- The configs that are set on a group, as one object of values by name.
SELECT COALESCE((SELECT configs FROM group_configs WHERE group_name = $1), '{}')
