-- Records size $2 for object $1. Index: objects_pkey.
UPDATE objects SET size = $2 WHERE id = $1
