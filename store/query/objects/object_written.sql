-- Records that $2 bytes were written to file $1. Index: objects_pkey.
UPDATE objects SET written = $2 WHERE id = $1
