-- Among the $2 transactional ids above $1, deletes those without an open transaction that
-- were unused for $3 milliseconds. Returns the last id examined, or null if there is none.
-- Locks: the deleted ids, skipped if locked. Index: transactional_ids_pkey.
WITH page AS MATERIALIZED (
    SELECT t.id FROM transactional_ids t WHERE t.id > $1 ORDER BY t.id LIMIT $2
), deleted AS (
    DELETE FROM transactional_ids d WHERE d.id = ANY (ARRAY(
        SELECT t.id FROM transactional_ids t
         WHERE t.id = ANY (ARRAY(SELECT id FROM page)) AND t.state <> 'Ongoing'
           AND t.used_at <= statement_timestamp() - $3::bigint * interval '1 millisecond'
           FOR UPDATE SKIP LOCKED))
)
SELECT (SELECT id FROM page ORDER BY id DESC LIMIT 1)
