-- Tells the refuse_outdated_broker triggers that this session supports feature level $1.
SELECT set_config('queen.feature_level', $1::integer::text, false)
