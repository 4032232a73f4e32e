-- selection_key returns the id in calls of one page of a selection, or with p_result that of the page's result. It depends on
-- the queue, the group and the action, so a selection cannot be used for others. It begins as p_selection does, to keep the
-- index growing at its end.
--
-- Locks: none.
CREATE FUNCTION selection_key(p_selection uuid, p_queue bigint, p_group text, p_cancel boolean, p_state text, p_page bigint, p_result boolean) RETURNS uuid
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT (left(p_selection::text, 13)
            || left(encode(sha256(convert_to(concat_ws(' ', p_selection, p_queue, p_cancel, p_state, p_page, p_result, p_group), 'UTF8')), 'hex'), 20))::uuid
$$;
