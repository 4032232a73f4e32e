-- push and schedule raise an error for a message that the options of its queue reject.

-- Returns the bytes of a field of a Kafka record that has p_length bytes, or is null: its length as a varint, and its content.
CREATE FUNCTION record_field_size(p_length bigint) RETURNS bigint
LANGUAGE sql IMMUTABLE SECURITY INVOKER
AS $$
    SELECT CASE WHEN p_length IS NULL THEN 1
                ELSE p_length + CASE WHEN p_length < 64 THEN 1 WHEN p_length < 8192 THEN 2 WHEN p_length < 1048576 THEN 3 WHEN p_length < 134217728 THEN 4 ELSE 5 END END
$$;

-- Returns the bytes of a record batch that holds only this message. It is record.NativeSize, which also explains the null headers.
CREATE FUNCTION message_size(p_id bytea, p_key bytea, p_headers jsonb, p_payload_bytes integer) RETURNS bigint
LANGUAGE plpgsql IMMUTABLE SECURITY INVOKER
AS $$
DECLARE
    c_batch_header CONSTANT integer := 61;
    c_id_header    CONSTANT text := 'queen-transaction-id';
    c_trace_header CONSTANT text := 'queen-trace-id';
    v_count bigint := 0;
    v_bytes bigint := 0;
    v_first text;
BEGIN
    IF p_headers IS NOT NULL THEN
        SELECT count(*), sum(record_field_size(octet_length(h.key)) + record_field_size(octet_length(h.value))), min(h.key COLLATE "C")
          INTO v_count, v_bytes, v_first FROM jsonb_each_text(p_headers) h;
    END IF;
    IF p_id IS NOT NULL OR v_first = c_id_header THEN
        v_count := v_count + 1;
        v_bytes := v_bytes + record_field_size(length(c_id_header)) + record_field_size(octet_length(p_id));
    END IF;
    IF v_first = c_trace_header THEN
        v_count := v_count + 1;
        v_bytes := v_bytes + record_field_size(length(c_trace_header)) + record_field_size(NULL);
    END IF;
    -- The attributes, the timestamp and the offset take a byte each. The count of headers is only a varint.
    v_bytes := v_bytes + 3 + record_field_size(octet_length(p_key)) + record_field_size(p_payload_bytes) + record_field_size(v_count) - v_count;
    RETURN c_batch_header + record_field_size(v_bytes);
END
$$;

-- Returns the options that decide whether a queue accepts a message, and whether it is a topic without the partition p_partition.
-- hashes_keys is keycheck.Required. A missing queue has the default options. So has an unused, auto-created topic that the partition turns into a queue (see topic_to_queue).
--
-- No application writes to the tables that it reads, so it causes no serialization failure. Its caller's transaction keeps no
-- lock of them, which would delay migrations. Indexes: queues_name, log_partitions_queue_id_name_key, and the primary key of log_txns.
CREATE FUNCTION message_rules(
    p_queue text, p_partition text, OUT bytes_max integer, OUT compacted boolean, OUT dedup_source text, OUT lacks_partition boolean, OUT hashes_keys boolean
)
LANGUAGE plpgsql STABLE SECURITY INVOKER
SET enable_seqscan = off
SET jit = off
AS $$
DECLARE
    c_bytes_default CONSTANT integer := 1048588;
    v_queue    bigint;
    v_fixed    boolean;
    v_defaults boolean;
    v_converts boolean;
BEGIN
    SELECT q.id, q.fixed, q.max_message_bytes, q.cleanup_compact, q.dedup_source,
           q.fixed AND q.partitions > 1 AND COALESCE(NULLIF(q.configs ->> 'queen.key.hash', 'default') <> 'any', q.key_order)
      INTO v_queue, v_fixed, bytes_max, compacted, dedup_source, hashes_keys
      FROM queues q WHERE q.name = p_queue AND q.deleted_at IS NULL;
    v_defaults := NOT FOUND;
    IF v_fixed AND p_partition IS NOT NULL THEN
        lacks_partition := NOT EXISTS (SELECT FROM log_partitions p WHERE p.queue_id = v_queue AND p.name = p_partition);
    END IF;
    IF lacks_partition THEN
        SELECT true, q.window_from = 'kafka' INTO v_converts, v_defaults FROM queues q
         WHERE q.id = v_queue AND q.auto_created AND q.former_counts = '{}'
           AND (q.window_from <> 'kafka' OR NOT EXISTS (SELECT FROM jsonb_object_keys(q.configs) k WHERE k NOT LIKE 'default:%'))
           AND NOT EXISTS (SELECT FROM log_txns t WHERE t.partition_id = ANY (ARRAY(SELECT p.id FROM log_partitions p WHERE p.queue_id = v_queue)));
        lacks_partition := v_converts IS NULL;
        hashes_keys := hashes_keys AND lacks_partition;
    END IF;
    IF v_defaults THEN
        SELECT c_bytes_default, false, 'none' INTO bytes_max, compacted, dedup_source;
    END IF;
    RAISE SQLSTATE 'QJ000';
EXCEPTION WHEN SQLSTATE 'QJ000' THEN
    NULL;  -- the rollback has released the table locks
END
$$;

-- Raises an error if a broker would reject a message for its queue's options, as Writer.route does. p_headers is a result of message_check.
CREATE FUNCTION message_admit(p_queue text, p_partition text, p_id bytea, p_key bytea, p_headers jsonb, p_payload_bytes integer) RETURNS void
LANGUAGE plpgsql STABLE SECURITY INVOKER
AS $$
DECLARE
    c_ttl_header CONSTANT text := 'queen-dedup-ttl-ms';
    v_rules record := message_rules(p_queue, p_partition);
    v_ttl   text := p_headers ->> c_ttl_header;
    v_size  bigint;
BEGIN
    IF p_id IS NULL AND v_rules.dedup_source <> 'none' THEN
        p_id := NULLIF(CASE v_rules.dedup_source WHEN 'key' THEN p_key
                       ELSE convert_to(p_headers ->> substr(v_rules.dedup_source, length('header:') + 1), 'UTF8'::name) END, '');
        IF octet_length(p_id) > 65535 THEN
            RAISE invalid_parameter_value USING
                MESSAGE = format('the id from the dedup source %s has %s bytes, at most 65535 are allowed', to_json(v_rules.dedup_source), octet_length(p_id));
        ELSIF p_headers ? c_ttl_header AND (substring(v_ttl COLLATE "C" FROM '^0*([1-9][0-9]{0,18})$')::numeric <= 9223372036854775807) IS NOT TRUE THEN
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

-- Validates a message as the broker does, and inserts it. It runs with its caller's search_path, which the public functions have set.
CREATE OR REPLACE FUNCTION outbox_insert(p_queue text, p_payload bytea, p_id text, p_partition text, p_key bytea, p_headers jsonb)
RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
AS $$
DECLARE
    v_overhead integer := COALESCE(headers_overhead(p_headers), 0);
    v_headers  jsonb := message_check(p_queue, p_id, p_partition, p_headers);
    v_size     bigint := 32::bigint + COALESCE(octet_length(p_payload), 0) + COALESCE(octet_length(p_key), 0)
                         + COALESCE(octet_length(p_id), 0) + COALESCE(octet_length(v_headers::text), 0);
BEGIN
    PERFORM push_target_check(p_queue), message_admit(p_queue, p_partition, convert_to(p_id, 'UTF8'::name), p_key, v_headers, octet_length(p_payload));
    INSERT INTO outbox_pending (size, queue, partition_name, transaction_id, key, headers, payload)
    VALUES (v_size + v_overhead, p_queue, p_partition, p_id, p_key, v_headers, p_payload);
END
$$;

-- Validates a timer from SQL as the broker does, generates its message id and stores it.
CREATE OR REPLACE FUNCTION timer_insert(p_queue text, p_key text, p_payload bytea, p_at timestamptz, p_id text, p_partition text, p_record_key bytea, p_headers jsonb)
RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
AS $$
DECLARE
    v_now     timestamptz := clock_timestamp();
    v_size    bigint := COALESCE(octet_length(p_payload), 0)::bigint + COALESCE(octet_length(p_record_key), 0)
                        + COALESCE(headers_overhead(p_headers), 0);
    v_headers bytea[];
    v_random  bytea := uuid_send(gen_random_uuid());
    v_hi      bigint;
    v_lo      bigint;
    v_id      bytea;
BEGIN
    p_headers := message_check(p_queue, p_id, p_partition, p_headers);
    PERFORM timer_key_check(p_key), push_target_check(p_queue);
    IF p_at IS NULL THEN
        RAISE null_value_not_allowed USING MESSAGE = 'deliver_at must not be NULL', HINT = 'For a delay, write now() + interval ''1 hour''.';
    ELSIF p_at > v_now + interval '876600 hours' THEN
        RAISE invalid_parameter_value USING MESSAGE = 'deliver_at must be at most 100 years from now';
    END IF;
    IF p_headers IS NOT NULL THEN
        SELECT array_agg(f.bytes ORDER BY convert_to(h.key, 'UTF8'::name), f.n), v_size + sum(octet_length(f.bytes))
          INTO v_headers, v_size
          FROM jsonb_each_text(p_headers) h,
               LATERAL (VALUES (1, convert_to(h.key, 'UTF8'::name)), (2, convert_to(h.value, 'UTF8'::name))) f(n, bytes);
    END IF;
    IF v_size > 1048576 THEN
        RAISE program_limit_exceeded USING
            MESSAGE = 'payload, key and headers take ' || v_size::text || ' bytes, and a timer holds at most 1 MiB',
            DETAIL = 'Each header counts 64 bytes besides its name and value.';
    END IF;
    -- The layout of segment.IDBase: milliseconds, version 7 and 12 random bits; then the bits 100 and 61 random bits.
    v_hi := ((extract(epoch FROM v_now) * 1000)::bigint << 16) | 28672 | ((get_byte(v_random, 0) & 15) << 8) | get_byte(v_random, 1);
    v_lo := ('x' || encode(set_byte(substr(v_random, 9), 0, 128 | (get_byte(v_random, 8) & 31)), 'hex'))::bit(64)::bigint;
    v_id := convert_to(COALESCE(p_id, encode(int8send(v_hi) || int8send(v_lo), 'hex')::uuid::text), 'UTF8'::name);
    -- A message with a key or headers is stored without the generated id. See messageOf in queen/internal/timer.
    PERFORM message_admit(p_queue, p_partition, CASE WHEN p_id IS NOT NULL OR p_record_key IS NULL AND p_headers IS NULL THEN v_id END,
                          p_record_key, p_headers, octet_length(p_payload));
    PERFORM timer_put(p_queue, p_key, p_partition, v_id, p_payload, p_record_key, v_headers, v_hi, v_lo, GREATEST(p_at, v_now));
END
$$;
