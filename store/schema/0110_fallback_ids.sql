-- A queue's dedup source replaces an id that a producer has chosen only for its retries, and the header queen-dedup-ttl-ms
-- applies to every id.

-- Returns whether a producer has chosen an id only to make its retries to a queue safe. It is isFallbackID in queen/internal/segment.
CREATE FUNCTION is_fallback_id(p_id bytea, p_queue text) RETURNS boolean
LANGUAGE sql STABLE SECURITY INVOKER
AS $$
    SELECT octet_length(p_id) = 36
       AND substr(p_id, 9, 11) = convert_to('-' || overlay(left(encode(sha256(convert_to(p_queue, 'UTF8'::name)), 'hex'), 7) PLACING '-8' FROM 5 FOR 0) || '-', 'UTF8'::name)
$$;

-- Raises an error if a broker would reject a message for its queue's options, as Writer.route does. p_headers is a result of message_check.
CREATE OR REPLACE FUNCTION message_admit(p_queue text, p_partition text, p_id bytea, p_key bytea, p_headers jsonb, p_payload_bytes integer) RETURNS void
LANGUAGE plpgsql STABLE SECURITY INVOKER
AS $$
DECLARE
    c_ttl_header CONSTANT text := 'queen-dedup-ttl-ms';
    v_rules record := message_rules(p_queue, p_partition);
    v_ttl   text := p_headers ->> c_ttl_header;
    v_size  bigint;
BEGIN
    IF v_rules.dedup_source <> 'none' AND (p_id IS NULL OR is_fallback_id(p_id, p_queue)) THEN
        p_id := COALESCE(NULLIF(CASE v_rules.dedup_source WHEN 'key' THEN p_key
                                ELSE convert_to(p_headers ->> substr(v_rules.dedup_source, length('header:') + 1), 'UTF8'::name) END, ''), p_id);
        IF octet_length(p_id) > 65535 THEN
            RAISE invalid_parameter_value USING
                MESSAGE = format('the id from the dedup source %s has %s bytes, at most 65535 are allowed', to_json(v_rules.dedup_source), octet_length(p_id));
        END IF;
    END IF;
    IF p_headers ? c_ttl_header THEN
        IF (p_id IS NOT NULL OR v_rules.dedup_source <> 'none')
           AND (substring(v_ttl COLLATE "C" FROM '^0*([1-9][0-9]{0,18})$')::numeric <= 9223372036854775807) IS NOT TRUE THEN
            RAISE invalid_parameter_value USING
                MESSAGE = format('header %s is %s, must be milliseconds as a decimal number above 0', c_ttl_header, COALESCE(to_json(left(v_ttl, 80))::text, 'null'));
        END IF;
    END IF;
    v_size := message_size(p_id, p_key, p_headers, p_payload_bytes);
    IF v_rules.lacks_partition THEN
        RAISE invalid_parameter_value USING
            MESSAGE = format('%s is a Kafka topic with a fixed set of partitions, and has no partition %s', to_json(p_queue), to_json(p_partition)),
            HINT = 'Omit partition_name, or pass the number of one of its partitions.';
    ELSIF v_rules.hashes_keys AND p_partition IS NOT NULL AND p_key IS NOT NULL THEN  -- SQL cannot compute the hash
        RAISE invalid_parameter_value USING MESSAGE = format('topic %s keeps each key in the partition of its hash', to_json(p_queue)),
            HINT = 'Omit partition_name.';
    ELSIF v_rules.compacted AND p_key IS NULL THEN
        RAISE invalid_parameter_value USING MESSAGE = format('queue %s is compacted and rejects a message without a key', to_json(p_queue)),
            HINT = 'Pass the argument key.';
    ELSIF v_size > v_rules.bytes_max THEN
        RAISE program_limit_exceeded USING
            MESSAGE = format('the message takes %s bytes as a record batch, queue %s allows %s (maxMessageBytes)', v_size, to_json(p_queue), v_rules.bytes_max),
            HINT = 'Store large data elsewhere and push its name, or raise the queue''s maxMessageBytes.';
    END IF;
END
$$;
