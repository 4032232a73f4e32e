package store

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"queenmq/store/internal/pgbinary"
)

// Append stores segments of several partitions in one autocommit call. The segments must be sorted
// by Partition, with at most one per partition. If wait is false, a partition whose row is locked
// gets SegmentBusy.
//
// An error applies to the whole call. After ErrOutcomeUnknown, the same call can be retried any
// number of times, because SQL finds an earlier attempt's segments by their id base.
func (db *DB) Append(ctx context.Context, segs []Segment, wait bool) ([]SegmentResult, error) {
	conn, err := db.acquire(ctx, appendSQL)
	if err != nil {
		return nil, err
	}
	defer conn.Release()
	epoch := incarnationOf(conn.Conn()).Epoch
	data := dataOf(segs)
	args := appendArgs(segs, epoch, wait, dataPlaceholder{}, deadlineOf(ctx, data...))
	rows, err := queryWithData(ctx, conn.Conn(), appendSQL, args, data)
	if err != nil {
		return nil, db.callError(appendSQL, conn.Conn(), err)
	}
	res, err := readSegmentResults(rows, segs)
	if err != nil {
		deallocateIfInvalid(ctx, conn.Conn(), appendSQL, err)
	}
	if err := db.callError(appendSQL, conn.Conn(), err); err != nil {
		return nil, err
	}
	if len(res) != len(segs) {
		return nil, fmt.Errorf("append: got %d results for %d segments", len(res), len(segs))
	}
	for i := range res {
		res[i].Epoch = epoch
		res[i].splitDups(int32(len(segs[i].Hashes)))
	}
	return res, nil
}

// dataOf lists the Data of each segment.
func dataOf(segs []Segment) [][]byte {
	out := make([][]byte, len(segs))
	for i := range segs {
		out[i] = segs[i].Data
	}
	return out
}

// follows lists the parts that have Follows set, numbered from 1 across all segments.
func follows(segs []Segment) []int32 {
	parts, n := []int32{}, int32(0)
	for i := range segs {
		for j := range segs[i].Parts {
			n++
			if segs[i].Parts[j].Follows {
				parts = append(parts, n)
			}
		}
	}
	return parts
}

// transactionalIDs lists the transactional id of each part, up to the last part that has one.
func transactionalIDs(segs []Segment) [][]byte {
	ids, n := [][]byte{}, 0
	for i := range segs {
		for j := range segs[i].Parts {
			if id := segs[i].Parts[j].TransactionalID; id != "" {
				for len(ids) < n {
					ids = append(ids, []byte{})
				}
				ids = append(ids, []byte(id))
			}
			n++
		}
	}
	return ids
}

func partitionIDs(segs []Segment) []int64 {
	return column(segs, func(s *Segment) int64 { return s.Partition })
}

func topicIDs(segs []Segment) pgbinary.UUIDArray {
	return column(segs, func(s *Segment) [16]byte { return s.TopicID })
}

func partitionNames(segs []Segment) []string {
	return column(segs, func(s *Segment) string { return s.PartitionName })
}

func partitionCounts(segs []Segment) []int32 {
	return column(segs, func(s *Segment) int32 { return s.PartitionCount })
}

// appendArgs returns the arguments of the statement append. data stands for the segments' bytes.
func appendArgs(segs []Segment, epoch int32, wait bool, data any, deadline writeDeadline) []any {
	return appendSQL.bind(segmentArgs(segs, epoch, data, namedArgs{
		{"wait", wait}, {"partition", partitionIDs(segs)}, {"follows", follows(segs)}, {"part_txn", transactionalIDs(segs)}, {"deadline", deadline},
	}))
}

// segmentArgs returns the arguments of every statement that calls the SQL function append, followed by
// more. Cached state from a database epoch other than epoch is left out.
func segmentArgs(segs []Segment, epoch int32, data any, more namedArgs) namedArgs {
	c := newAppendColumns(segs)
	for i := range segs {
		c.addSegment(&segs[i], int32(i+1), segs[i].Epoch == epoch)
	}
	return slices.Concat(namedArgs{
		{"topic", topicIDs(segs)},
		{"name", partitionNames(segs)},
		{"epoch", epoch},
		{"known", c.known},
		{"id_hi", c.idHi},
		{"id_lo", c.idLo},
		{"window", c.window},
		{"source", c.source},
		{"verified", c.verified},
		{"header", c.header},
		{"data", data},
		{"parts", c.parts},
		{"hashed", c.hashed},
		{"withheld", c.withheld},
		{"repeats", c.repeats},
		{"hashes", c.hashes},
		{"ttls", c.ttls},
		{"withheld_hashes", c.withheldHashes},
		{"part_bytes", c.bytes},
		{"part_size", c.size},
		{"part_batches", c.batches},
		{"part_span", c.span},
		{"part_records", c.records},
		{"part_max_ts", c.maxTS},
		{"part_pid", c.producer},
		{"part_epoch", c.producerEpoch},
		{"part_seq", c.sequence},
		{"part_seqs", c.sequences},
		{"part_answer", c.dupOffset},
		{"uid_segment", c.uidSegment},
		{"uid_index", c.uidIndex},
		{"uid_hi", c.uidHi},
		{"uid_lo", c.uidLo},
		{"span_segment", c.spanSegment},
		{"span_from", c.spanFrom},
		{"span_to", c.spanTo},
		{"span_hits", c.spanHits},
		{"span_ids", c.spanIDs},
		{"as_of", c.asOf},
		{"count", partitionCounts(segs)},
	}, more)
}

// appendColumns holds the array parameters of the SQL function append. Its file documents each of them.
type appendColumns struct {
	hasTTLs bool  // some segment has TTLs, so every hash of the call needs one
	asOf    int64 // the latest AsOf of the segments

	// One element per segment.
	known, idHi, idLo, verified     []int64
	window, parts, hashed, withheld []int32
	source                          []string
	header                          [][]byte
	repeats                         []bool

	// One per id.
	hashes, withheldHashes pgbinary.UUIDArray
	ttls                   []int64

	// One per part.
	bytes, size, batches, span, records, producerEpoch, sequence, sequences []int32
	maxTS, producer, dupOffset                                              []int64

	// One per id that has the form of a generated id.
	uidSegment, uidIndex []int32
	uidHi, uidLo         []int64

	// One per suspect span. spanIDs holds the ids of all spans, and spanHits where each span's ids
	// end.
	spanSegment, spanHits, spanIDs []int32
	spanFrom, spanTo               []int64
}

// newAppendColumns returns empty columns with capacity for segs. No column is nil, because pgx
// would send it as NULL.
func newAppendColumns(segs []Segment) appendColumns {
	var parts, hashes, withheld, uids, spans, spanIDs, ttls int
	for i := range segs {
		s := &segs[i]
		parts += len(s.Parts)
		hashes += len(s.Hashes)
		withheld += len(s.Withheld)
		uids += len(s.UIDs)
		spans += len(s.Suspects)
		for _, sp := range s.Suspects {
			spanIDs += len(sp.IDs)
		}
		ttls += len(s.TTLs)
	}
	hasTTLs := ttls > 0
	if hasTTLs {
		ttls = hashes
	}
	n := len(segs)
	int4s := func(n int) []int32 { return make([]int32, 0, n) }
	int8s := func(n int) []int64 { return make([]int64, 0, n) }
	return appendColumns{
		hasTTLs: hasTTLs,
		known:   int8s(n), idHi: int8s(n), idLo: int8s(n), verified: int8s(n),
		window: int4s(n), parts: int4s(n), hashed: int4s(n), withheld: int4s(n),
		source: make([]string, 0, n), header: make([][]byte, 0, n), repeats: make([]bool, 0, n),

		hashes: make(pgbinary.UUIDArray, 0, hashes), withheldHashes: make(pgbinary.UUIDArray, 0, withheld), ttls: int8s(ttls),

		bytes: int4s(parts), size: int4s(parts), batches: int4s(parts), span: int4s(parts), records: int4s(parts),
		producerEpoch: int4s(parts), sequence: int4s(parts), sequences: int4s(parts),
		maxTS: int8s(parts), producer: int8s(parts), dupOffset: int8s(parts),

		uidSegment: int4s(uids), uidIndex: int4s(uids), uidHi: int8s(uids), uidLo: int8s(uids),

		spanSegment: int4s(spans), spanHits: int4s(spans), spanIDs: int4s(spanIDs), spanFrom: int8s(spans), spanTo: int8s(spans),
	}
}

// addSegment adds a segment, numbered from 1. current means that its cached state belongs to
// the connection's database epoch. Otherwise that state is dropped, and SQL does a full search.
func (c *appendColumns) addSegment(s *Segment, number int32, current bool) {
	known, verified := s.Known, s.Verified
	if !current {
		known, verified = 0, -1
	}
	c.known = append(c.known, known)
	c.idHi = append(c.idHi, s.IDHi)
	c.idLo = append(c.idLo, s.IDLo)
	c.window = append(c.window, s.Window)
	c.source = append(c.source, s.Source)
	c.verified = append(c.verified, verified)
	c.header = append(c.header, s.Header)
	c.parts = append(c.parts, int32(len(s.Parts)))
	c.hashed = append(c.hashed, int32(len(s.Hashes)))
	c.withheld = append(c.withheld, int32(len(s.Withheld)))
	c.repeats = append(c.repeats, s.mayRepeat())
	c.hashes = append(c.hashes, s.Hashes...)
	c.withheldHashes = append(c.withheldHashes, s.Withheld...)
	if c.hasTTLs {
		c.ttls = append(c.ttls, s.TTLs...)
		c.ttls = append(c.ttls, make([]int64, len(s.Hashes)-len(s.TTLs))...)
	}
	for i := range s.Parts {
		c.addPart(&s.Parts[i])
	}
	for _, u := range s.UIDs {
		c.uidSegment = append(c.uidSegment, number)
		c.uidIndex = append(c.uidIndex, u.Index+1)
		c.uidHi = append(c.uidHi, u.Hi)
		c.uidLo = append(c.uidLo, u.Lo)
	}
	if current {
		c.addSuspects(s.Suspects, number)
		c.asOf = max(c.asOf, s.AsOf)
	}
}

func (c *appendColumns) addPart(p *Part) {
	dupOffset := int64(-1)
	if p.Answered {
		dupOffset = p.Answer
		if p.Answer < 0 {
			dupOffset = -2
		}
	}
	c.bytes = append(c.bytes, p.Bytes)
	c.size = append(c.size, p.served())
	c.batches = append(c.batches, p.Batches)
	c.span = append(c.span, p.Span)
	c.records = append(c.records, p.Records)
	c.maxTS = append(c.maxTS, p.MaxTimestamp)
	c.producer = append(c.producer, p.Producer)
	c.producerEpoch = append(c.producerEpoch, p.ProducerEpoch)
	c.sequence = append(c.sequence, p.BaseSequence)
	c.sequences = append(c.sequences, p.sequences())
	c.dupOffset = append(c.dupOffset, dupOffset)
}

func (c *appendColumns) addSuspects(suspects []Suspect, segment int32) {
	for _, sp := range disjoint(suspects) {
		c.spanSegment = append(c.spanSegment, segment)
		c.spanFrom = append(c.spanFrom, sp.From)
		c.spanTo = append(c.spanTo, sp.To)
		for _, id := range sp.IDs {
			c.spanIDs = append(c.spanIDs, id+1)
		}
		c.spanHits = append(c.spanHits, int32(len(c.spanIDs)))
	}
}

// disjoint returns suspects if they ascend without overlap, as SQL requires, and otherwise one that covers them all.
func disjoint(suspects []Suspect) []Suspect {
	for i := 1; i < len(suspects); i++ {
		if suspects[i].From > suspects[i-1].To {
			continue
		}
		all := Suspect{From: suspects[0].From}
		for _, s := range suspects {
			all = Suspect{min(all.From, s.From), max(all.To, s.To), append(all.IDs, s.IDs...)}
		}
		return []Suspect{all}
	}
	return suspects
}

// readSegmentResults reads the rows of the statement append for segs. It decodes the binary columns itself,
// because pgx would plan the scan of every column on every call.
func readSegmentResults(rows pgx.Rows, segs []Segment) ([]SegmentResult, error) {
	defer rows.Close()
	out := make([]SegmentResult, 0, len(segs))
	for len(out) < len(segs) && rows.Next() {
		row := pgbinary.Row{Values: rows.RawValues()}
		r := SegmentResult{
			Status: SegmentStatus(row.Integer(0)),
			Base:   row.Integer(-1), End: row.Integer(-1), Next: row.Integer(-1), LogStart: row.Integer(-1),
			WindowSeconds: int32(row.Integer(0)), CreatedAt: row.Time(),
		}
		verdicts := row.Integers(pgtype.Int2OID, 2)
		r.Offsets = row.Integers(pgtype.Int8OID, 8)
		index := row.Integers(pgtype.Int4OID, 4)
		offset, hi, lo := row.Integers(pgtype.Int8OID, 8), row.Integers(pgtype.Int8OID, 8), row.Integers(pgtype.Int8OID, 8)
		r.Compacted = row.Integer(0) != 0
		r.Txn = txnMarks(row.Integer(-1), row.Integer(-1))
		partitions, names := row.Integers(pgtype.Int8OID, 8), row.Texts()
		n := len(index)
		if r.Status == SegmentHeld {
			offset = make([]int64, n)
			hi, lo = offset, offset
		}
		if row.Err == nil && (len(offset) != n || len(hi) != n || len(lo) != n || len(names) != len(partitions) || names != nil && len(names) != n) {
			row.Err = fmt.Errorf("inconsistent append result: %d duplicates, %d offsets, %d and %d ID halves, and %d partitions", n, len(offset), len(hi), len(lo), len(names))
		}
		if row.Err != nil {
			return nil, row.Err
		}
		r.Verdicts = make([]PartVerdict, len(verdicts))
		for i, v := range verdicts {
			r.Verdicts[i] = PartVerdict(v)
		}
		if len(index) > 0 {
			r.Dups = make([]Dup, len(index))
		}
		for i := range index {
			r.Dups[i] = Dup{Index: int32(index[i]) - 1, Offset: offset[i], IDHi: hi[i], IDLo: lo[i]}
			if names != nil && partitions[i] != segs[len(out)].Partition {
				r.Dups[i].Partition, r.Dups[i].PartitionName = partitions[i], names[i]
			}
		}
		out = append(out, r)
	}
	rows.Close() // reads the result of the commit
	return out, rows.Err()
}
