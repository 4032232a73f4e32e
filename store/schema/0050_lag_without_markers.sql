-- The view consumer_lag uses group_lag_4, unless an older release has dropped it. That release may also
-- have dropped group_lag_3, which is not needed below feature level 4.
CREATE OR REPLACE FUNCTION consumer_lag_rows(p_queue bigint)
RETURNS TABLE (consumer_group text, partition_name text, partition_number integer, next_offset bigint, end_offset bigint,
               lag bigint, oldest_pending_at timestamptz)
LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path FROM CURRENT
SET jit TO off
AS $$
BEGIN
    RETURN QUERY EXECUTE format($query$
        SELECT replace(l.group_name, chr(1), ''), l.partition_name, l.number, l.next_offset, l.log_end, l.pending, l.oldest_at
          FROM %I(ARRAY[$1], ARRAY[0], ARRAY[2147483647], true, '{}'::integer[], '{}'::text[]) l
         WHERE l.group_name IS NOT NULL$query$,
        (SELECT CASE WHEN to_regproc('group_lag_4') IS NOT NULL THEN 'group_lag_4'
                     WHEN c.feature_level < 4 THEN 'group_lag_2' ELSE 'group_lag_3' END FROM cluster c)) USING p_queue;
END
$$;
