-- mirror_import_1 extends partitions of mirrored topics with segments at given offsets.
--
-- A partition is written only if it ends at p_from, so a retry or a second mirror stores nothing
-- twice. There is one result per partition, with its state after the call and a status: 0 stored,
-- 1 it ends elsewhere, 2 promoted, 3 not a mirror, 4 a mirror of another topic, 5 another writer
-- has appended to it, 6 the first segment overlaps a stored one.
--
-- A segment's created_at is its newest record time, so that retention goes by the records' age.
-- Each import adds one row to log_txns, dated now and without ids. It also covers the gaps,
-- because the dedup cache relies on those rows having none.
--
-- Locks: partitions in ascending id, in a statement of their own. Indexes: the primary keys.
CREATE FUNCTION mirror_import_1(
    p_epoch        integer,
    -- One element per partition, ascending and distinct:
    p_partition    bigint[],
    p_cluster      text[],
    p_topic        text[],
    p_from         bigint[],
    p_next         bigint[],   -- the next offset afterwards
    p_start        bigint[],
    p_source_epoch integer[],
    p_segments     integer[],  -- the number of segments
    -- One element per segment:
    p_base         bigint[],
    p_end          bigint[],
    p_max_ts       bigint[],
    p_created      bigint[],   -- Unix milliseconds, or -1 for the time of the segment before
    p_records      integer[],
    p_size         integer[],
    p_bytes        integer[],  -- in p_data
    p_header       bytea[],
    p_data         bytea
) RETURNS TABLE (status smallint, log_start bigint, next_offset bigint, source_epoch integer)
LANGUAGE plpgsql VOLATILE SECURITY INVOKER
SET search_path FROM CURRENT
AS $$
#variable_conflict use_column
DECLARE
    v_now     timestamptz;
    v_segment integer := 0;  -- segments and bytes of the earlier partitions
    v_at      integer := 0;
    v_created timestamptz;
    v_max_ts  bigint;
    v_total   bigint;
    k         record;
BEGIN
    PERFORM FROM log_partitions p WHERE p.id = ANY (p_partition) ORDER BY p.id FOR NO KEY UPDATE;
    v_now := clock_timestamp();
    FOR k IN
        SELECT u.i::integer AS i, u.id, p.start_offset, q.mirrored, m.mirror, t.*, g.*, COALESCE(e.source_epoch, -1) AS source_epoch
          FROM unnest(p_partition) WITH ORDINALITY u(id, i)
          LEFT JOIN LATERAL (SELECT x.queue_id, x.start_offset FROM log_partitions x WHERE x.id = u.id LIMIT 1) p ON true
          LEFT JOIN LATERAL (SELECT x.mirrored, x.deleted_at FROM queues x WHERE x.id = p.queue_id LIMIT 1) q ON q.deleted_at IS NULL
          LEFT JOIN LATERAL (SELECT x AS mirror FROM mirrors x WHERE x.queue_id = p.queue_id LIMIT 1) m ON true
          LEFT JOIN LATERAL (SELECT x.source_epoch FROM mirror_partitions x WHERE x.partition_id = u.id LIMIT 1) e ON true
          LEFT JOIN LATERAL (SELECT x.end_offset, x.created_at, x.max_timestamp, x.total_size, x.id_hi FROM log_txns x
                              WHERE x.partition_id = u.id ORDER BY x.end_offset DESC LIMIT 1) t ON true
          LEFT JOIN LATERAL (SELECT x.end_offset AS segment_end, x.created_at AS segment_created FROM log_segments x
                              WHERE x.partition_id = u.id ORDER BY x.end_offset DESC LIMIT 1) g ON true
         ORDER BY u.i
    LOOP
        log_start := COALESCE(k.start_offset, 0);
        next_offset := COALESCE(k.end_offset + 1, 0);
        source_epoch := k.source_epoch;
        status := CASE WHEN k.mirrored IS NULL OR (k.mirror).queue_id IS NULL THEN 3
                       WHEN NOT mirror_source_is_1(k.mirror, p_cluster[k.i], p_topic[k.i]) THEN 4
                       WHEN NOT k.mirrored THEN 2
                       WHEN k.id_hi <> 0 THEN 5
                       WHEN next_offset <> p_from[k.i] THEN 1
                       WHEN p_segments[k.i] > 0 AND p_base[v_segment + 1] <= k.segment_end THEN 6
                       ELSE 0 END;
        v_created := k.segment_created;
        v_max_ts := COALESCE(k.max_timestamp, -1);
        v_total := COALESCE(k.total_size, 0);
        FOR s IN v_segment + 1 .. v_segment + p_segments[k.i] LOOP
            IF status = 0 THEN
                v_created := COALESCE(GREATEST(v_created, CASE WHEN p_created[s] >= 0 THEN LEAST(v_now, to_timestamp(p_created[s] / 1000.0)) END), v_now);
                v_max_ts := GREATEST(v_max_ts, p_max_ts[s]);
                v_total := v_total + p_size[s];
                INSERT INTO log_segments (partition_id, end_offset, base_offset, created_at, max_timestamp, total_size,
                                          leader_epoch, records, size, header, data)
                VALUES (k.id, p_end[s], p_base[s], v_created, v_max_ts, v_total,
                        p_epoch, p_records[s], p_size[s], p_header[s], substr(p_data, v_at + 1, p_bytes[s]));
            END IF;
            v_at := v_at + p_bytes[s];
        END LOOP;
        v_segment := v_segment + p_segments[k.i];
        IF status = 0 THEN
            IF p_next[k.i] > next_offset THEN
                INSERT INTO log_txns (partition_id, end_offset, base_offset, created_at, max_timestamp, total_size, id_hi, id_lo, hashes)
                VALUES (k.id, p_next[k.i] - 1, mirror_import_1.next_offset, GREATEST(v_now, k.created_at), v_max_ts, v_total, 0, 0, '{}');
                next_offset := p_next[k.i];
            END IF;
            IF p_start[k.i] > log_start THEN
                log_start := p_start[k.i];
                UPDATE log_partitions p SET start_offset = log_start WHERE p.id = k.id;
            END IF;
            IF p_source_epoch[k.i] NOT IN (-1, k.source_epoch) THEN
                source_epoch := p_source_epoch[k.i];
                INSERT INTO mirror_partitions (partition_id, source_epoch) VALUES (k.id, mirror_import_1.source_epoch)
                ON CONFLICT (partition_id) DO UPDATE SET source_epoch = EXCLUDED.source_epoch;
            END IF;
        END IF;
        RETURN NEXT;
    END LOOP;
END
$$;
