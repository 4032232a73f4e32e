package store

import (
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"queenmq/store/internal/pgbinary"
)

// fastColumns holds the array parameters of append_fast. Its SQL file documents each of them.
type fastColumns struct {
	asOf                                           int64
	partition, base, end, idHi, idLo, maxTS, uidHi []int64
	window, count, records, size                   []int32
	dataAt, hashesAt, uidSegment                   []int32
	name, source                                   []string
	header                                         [][]byte
	topic, hashes                                  pgbinary.UUIDArray
	producers                                      producerColumns
	txnAt                                          []int32 // nil unless a transaction has ids
	txnOffsets, txnProducers                       []int64
}

func newFastColumns(segs []Segment) *fastColumns {
	n := len(segs)
	int4s, int8s := func() []int32 { return make([]int32, n) }, func() []int64 { return make([]int64, n) }
	c := &fastColumns{
		partition: int8s(), base: int8s(), end: int8s(), idHi: int8s(), idLo: int8s(), maxTS: int8s(),
		window: int4s(), count: int4s(), records: int4s(), size: int4s(), source: make([]string, n), header: make([][]byte, n),
		dataAt: make([]int32, n+1), hashesAt: make([]int32, n+1), hashes: pgbinary.UUIDArray{},
		topic: topicIDs(segs), name: partitionNames(segs),
	}
	for i := range segs {
		s := &segs[i]
		c.partition[i], c.base[i], c.end[i], c.idHi[i], c.idLo[i], c.maxTS[i] = s.Partition, s.Known, s.Known-1, s.IDHi, s.IDLo, -1
		c.window[i], c.count[i], c.source[i], c.header[i] = s.Window, s.PartitionCount, s.Source, s.Header
		for j := range s.Parts {
			p := &s.Parts[j]
			c.end[i] += int64(p.Span)
			c.records[i] += p.Records
			c.size[i] += p.served()
			c.maxTS[i] = max(c.maxTS[i], p.MaxTimestamp)
		}
		c.hashes, c.asOf = append(c.hashes, s.Hashes...), max(c.asOf, s.AsOf)
		c.dataAt[i+1], c.hashesAt[i+1] = c.dataAt[i]+int32(len(s.Data)), int32(len(c.hashes))
		for _, u := range s.UIDs {
			c.uidSegment, c.uidHi = append(c.uidSegment, int32(i+1)), append(c.uidHi, u.Hi)
		}
		c.producers.addSegment(s, int32(i+1))
	}
	if c.producers.transactional && len(c.hashes) > 0 {
		c.addTransactionalParts(segs)
	}
	return c
}

// addTransactionalParts lists the parts of each segment that may have ids of a transaction.
func (c *fastColumns) addTransactionalParts(segs []Segment) {
	at := make([]int32, len(segs)+1)
	for i := range segs {
		if s := &segs[i]; len(s.Hashes) > 0 && s.transactionalWithSource() {
			offset := s.Known
			for _, p := range s.Parts {
				if p.TransactionalID == "" {
					p.Producer = -1
				}
				c.txnAt, c.txnOffsets, c.txnProducers = at, append(c.txnOffsets, offset), append(c.txnProducers, p.Producer)
				offset += int64(p.Span)
			}
		}
		at[i+1] = int32(len(c.txnOffsets))
	}
}

// args returns the arguments of append_fast. data stands for the segments' bytes.
func (c *fastColumns) args(epoch int32, data any, deadline writeDeadline) []any {
	p := &c.producers
	var txns, opens any
	if p.transactional {
		txns, opens = p.txn, p.opens
	}
	return appendFastSQL.bind(namedArgs{
		{"partition", c.partition},
		{"topic", c.topic},
		{"name", c.name},
		{"epoch", epoch},
		{"as_of", time.UnixMicro(c.asOf)},
		{"base", c.base},
		{"end", c.end},
		{"id_hi", c.idHi},
		{"id_lo", c.idLo},
		{"window", c.window},
		{"source", c.source},
		{"count", c.count},
		{"records", c.records},
		{"size", c.size},
		{"max_ts", c.maxTS},
		{"header", c.header},
		{"data", data},
		{"data_at", c.dataAt},
		{"hashes", c.hashes},
		{"hashes_at", c.hashesAt},
		{"uid_segment", nilAsNull(c.uidSegment)},
		{"uid_hi", nilAsNull(c.uidHi)},
		{"pid", nilAsNull(p.id)},
		{"pid_segment", p.segment},
		{"pid_epoch", p.epoch},
		{"batches_at", append(p.batchesAt, int32(len(p.firstSeqs)))},
		{"first_seqs", p.firstSeqs},
		{"last_seqs", p.lastSeqs},
		{"base_offsets", p.baseOffsets},
		{"idempotent", p.idempotent},
		{"pid_txn", txns},
		{"opens", opens},
		{"txn_at", nilAsNull(c.txnAt)},
		{"txn_offsets", nilAsNull(c.txnOffsets)},
		{"txn_producers", nilAsNull(c.txnProducers)},
		{"deadline", deadline},
	})
}

// fitsOne reports whether append_one can serve the call.
func (c *fastColumns) fitsOne() bool {
	p := &c.producers
	return len(c.base) == 1 && c.base[0] > 0 && (p.id == nil || len(p.id) == 1 && !p.transactional && p.firstSeqs[0] != 0)
}

// argsOfOne returns the arguments of the statement append_one.
func (c *fastColumns) argsOfOne(epoch int32, data any, deadline writeDeadline) []any {
	var pid, pidEpoch any
	p := &c.producers
	if p.id != nil {
		pid, pidEpoch = p.id[0], p.epoch[0]
	}
	return appendOneSQL.bind(c.segmentOfOne(epoch, data, namedArgs{
		{"pid", pid},
		{"pid_epoch", pidEpoch},
		{"first_seqs", nilAsNull(p.firstSeqs)},
		{"last_seqs", nilAsNull(p.lastSeqs)},
		{"base_offsets", nilAsNull(p.baseOffsets)},
		{"deadline", deadline},
	}))
}

// segmentOfOne returns the arguments of every statement that calls the SQL function append_one, followed by more.
func (c *fastColumns) segmentOfOne(epoch int32, data any, more namedArgs) namedArgs {
	return slices.Concat(namedArgs{
		{"partition", c.partition[0]},
		{"topic", pgtype.UUID{Bytes: c.topic[0], Valid: true}},
		{"name", c.name[0]},
		{"epoch", epoch},
		{"as_of", time.UnixMicro(c.asOf)},
		{"base", c.base[0]},
		{"end", c.end[0]},
		{"id_hi", c.idHi[0]},
		{"id_lo", c.idLo[0]},
		{"window", c.window[0]},
		{"source", c.source[0]},
		{"count", c.count[0]},
		{"records", c.records[0]},
		{"size", c.size[0]},
		{"max_ts", c.maxTS[0]},
		{"header", c.header[0]},
		{"data", data},
		{"hashes", c.hashes},
		{"uid_hi", nilAsNull(c.uidHi)},
	}, more)
}

// nilAsNull makes a nil slice a NULL parameter of queryWithData.
func nilAsNull[T any](s []T) any {
	if s == nil {
		return nil
	}
	return s
}

// producerColumns holds the parameters of append_fast that describe idempotent producers.
type producerColumns struct {
	id, baseOffsets, opens                         []int64
	idempotent                                     []int32
	txn                                            [][]byte
	transactional                                  bool // some producer is
	segment, epoch, batchesAt, firstSeqs, lastSeqs []int32
}

// addSegment adds each producer of a segment, numbered from 1, with all its batches.
func (c *producerColumns) addSegment(s *Segment, number int32) {
	added, offset, opens, idempotent := len(c.id), s.Known, int64(-1), false
	for i := range s.Parts {
		if first := &s.Parts[i]; first.Producer >= 0 && !slices.Contains(c.id[added:], first.Producer) {
			c.id, c.segment, c.epoch = append(c.id, first.Producer), append(c.segment, number), append(c.epoch, first.ProducerEpoch)
			c.batchesAt = append(c.batchesAt, int32(len(c.firstSeqs)))
			c.addBatches(s.Parts[i:], offset)
			c.txn = append(c.txn, append([]byte{}, first.TransactionalID...))
			if first.TransactionalID == "" {
				idempotent = true
			} else if opens < 0 {
				opens, c.transactional = offset, true
			}
		}
		offset += int64(s.Parts[i].Span)
	}
	c.opens = append(c.opens, opens)
	if idempotent {
		c.idempotent = append(c.idempotent, number)
	}
}

// addBatches adds the parts of the first part's producer. offset is that of the first part.
func (c *producerColumns) addBatches(parts []Part, offset int64) {
	for i := range parts {
		if p := &parts[i]; p.Producer == parts[0].Producer {
			c.firstSeqs, c.lastSeqs = append(c.firstSeqs, p.BaseSequence), append(c.lastSeqs, p.lastSequence())
			c.baseOffsets = append(c.baseOffsets, offset)
		}
		offset += int64(parts[i].Span)
	}
}
