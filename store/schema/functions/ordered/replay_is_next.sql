-- replay_is_next reports whether a cursor's first replay precedes all its other unfinished messages. Those start at
-- p_first, and leave out p_acked.
--
-- Locks: none.
CREATE FUNCTION replay_is_next(p_replay_from bigint, p_first bigint, p_acked bigint[]) RETURNS boolean
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
BEGIN
    RETURN p_replay_from - p_first < (SELECT count(*) FROM unnest(p_acked) o WHERE o BETWEEN p_first AND p_replay_from);
END
$$;
