-- The bounds of group configs that are set, as one object of values by name.
SELECT COALESCE(jsonb_object_agg(name, value), '{}') FROM group_config_bounds
