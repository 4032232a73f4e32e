-- The serial of the open transaction of id $1, or else of its next one. Index: transactional_ids_pkey.
SELECT COALESCE((SELECT t.serial + (t.state <> 'Ongoing')::integer FROM transactional_ids t WHERE t.id = $1), 1)
