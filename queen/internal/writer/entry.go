package writer

import (
	"time"

	"github.com/google/uuid"

	"queenmq/dedup"
	"queenmq/queen/internal/record"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
)

// entry is one Kafka batch, or the messages of one push for one partition.
type entry struct {
	origin
	stale bool // dropStale has failed it

	// Kafka: one batch as sent.
	batch    []byte
	held     int // bytes held in the memory budget
	info     record.BatchInfo
	source   string             // the queue's dedup source when ids was read
	ids      *segment.RecordIDs // nil if all ids are generated
	dropped  []bool             // by offset delta: the id is already stored; may be nil
	repeated []bool             // by offset delta: the id occurs earlier in this batch; may be nil
	first    int64              // if the first record is a duplicate, the offset of its original, or -1 if that is in another partition
	pending  *queentype.Pending
	ref      queentype.QueueRef // the queue as the request named it, for redirect
	number   int32
	retried  bool
	txn      *entryTxn // nil unless the batch is transactional
	fromZero bool      // see AppendItem.StartsAtZero
	ahead    aheadBlock

	// Native: messages of one push, in order.
	items      []*pushItem
	distinct   bool   // the items are known to have distinct hashes
	next       *entry // the push's next entry in this partition
	behindHeld bool   // an earlier message of the push was held; belongs to the partition's flush in flight
}

// pushItem is one native message being written.
type pushItem struct {
	msg     *queentype.Message
	out     *queentype.Pushed
	push    *pushCall
	leader  *pushItem  // an earlier message of the flush with the same id
	hash    dedup.Hash // zero for a generated id
	hi, lo  int64      // the parsed id, if uid is set
	uid     bool       // the id has the form of a generated id
	settled bool
	size    int   // record.NativeSize of msg
	ttl     int64 // milliseconds for which the id counts; 0 for the window
	basis   *routeBasis
}

// openSegment collects entries for one flush.
type openSegment struct {
	entries  []*entry
	bytes    int
	hasPush  bool          // some entry has native messages
	deadline time.Time     // the latest of its entries
	barrier  chan struct{} // if set, this is a queued write barrier and has no entries

	// Guarded by writeState.mu until the segment is flushed. See direct.go.
	stage  uploadStage
	upload *upload // once set, the segment takes no more entries

	// The entries that compressAhead may still take, and their size. Guarded by writeState.mu.
	compressible      []*entry
	compressibleBytes int
}

// settle records the result of a message. It must be called only once.
func (it *pushItem) settle(s queentype.PushStatus, id uuid.UUID, offset int64, err error) {
	if it.settled {
		panic("BUG: a message settled twice")
	}
	it.settled = true
	it.out.Status, it.out.MessageID, it.out.Offset, it.out.Err = s, id, offset, err
	if it.msg.ID == nil && s != queentype.Failed {
		it.out.TransactionID = []byte(id.String())
	}
	it.push.finish()
}

// newPushItem wraps a validated message whose record.NativeSize is size.
func newPushItem(m *queentype.Message, size int, out *queentype.Pushed, pu *pushCall) pushItem {
	it := pushItem{msg: m, size: size, out: out, push: pu}
	if m.ID != nil {
		it.hash = dedup.Of(m.ID)
		it.hi, it.lo, it.uid = segment.ParseID(m.ID)
	}
	return it
}

// size is the bytes an entry counts for in a segment.
func (e *entry) size() int {
	n := len(e.batch)
	for _, it := range e.items {
		n += it.size
	}
	return n
}

// drop marks a record as a duplicate.
func (e *entry) drop(delta int) {
	if e.dropped == nil {
		e.dropped = make([]bool, e.info.Span)
	}
	e.dropped[delta] = true
}

// omits reports whether the record at an offset delta is a duplicate.
func (e *entry) omits(delta int) bool {
	return e.dropped != nil && e.dropped[delta] || e.repeated != nil && e.repeated[delta]
}

// left counts the records to be stored.
func (e *entry) left() int {
	n := int(e.info.Span)
	if e.dropped == nil && e.repeated == nil {
		return n
	}
	for delta := range n {
		if e.omits(delta) {
			n--
		}
	}
	return n
}

// storedSpan counts the offsets up to the last record to be stored, which must exist.
func (e *entry) storedSpan() int32 {
	span := e.info.Span
	for e.omits(int(span) - 1) {
		span--
	}
	return span
}

// varintGrowthMax is how many bytes a record can grow within a batch, where its offset
// delta is a longer varint.
const varintGrowthMax = 4

// encodedSizeMax returns a tight upper bound on the segment's encoded size. The log cache
// keeps the buffer, so spare capacity is wasted memory. Each message's size includes a
// batch header, but consecutive messages share one.
func (s *openSegment) encodedSizeMax() int {
	messages, runs, bytes := 0, 1, s.bytes
	for _, e := range s.entries {
		if e.batch != nil {
			runs++
		}
		messages += len(e.items)
		if s.bytes == 0 { // a staged segment keeps no total
			bytes += e.size()
		}
	}
	return bytes - max(0, messages-runs)*(record.BatchHeaderLen-varintGrowthMax)
}

// nativeSizeMax is the part of encodedSizeMax that native messages take.
func (s *openSegment) nativeSizeMax() int {
	n := s.encodedSizeMax()
	for _, e := range s.entries {
		n -= len(e.batch)
	}
	return n
}

// producerKey returns the key of a Kafka entry's partition in failedBatches.
func (e *entry) producerKey() producerKey { return producerKey{ref: e.ref, number: e.number} }

// done reports whether a Kafka entry has its result.
func (e *entry) done() bool {
	select {
	case <-e.pending.Done():
		return true
	default:
		return false
	}
}
