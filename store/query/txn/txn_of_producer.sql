-- The transactional id whose open transaction belongs to producer $1. Index: transactional_ids_open.
SELECT t.id FROM transactional_ids t WHERE t.state = 'Ongoing' AND t.producer_id = $1
