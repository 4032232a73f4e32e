package share

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"sort"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/reader"
	"queenmq/queen/internal/record"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// These are the limits of one proposal and of its reads. A request that it cannot serve waits for the next proposal.
const (
	proposalBytesMax = 32 << 20
	proposalRunsMax  = 4000
	proposalKeysMax  = 4000 // each key may need a row, and the partition's acks wait while those are inserted
	readBytesMin     = 64 << 10
	readBytesMax     = 4 << 20
	recordBytesGuess = 1 << 10
	passedReadMax    = 256 << 10 // for a record that has waited for its key; the next such record may be far away
)

// demand is the number of records and bytes that a request still needs.
type demand struct {
	records, bytes int
	spare          bool // the records belong to no request, and replace proposed records that cannot be granted
}

// proposal reads records in ascending order until all demands are met.
type proposal struct {
	store.ShareProposal
	// Either batches (for a share group) or messages (for an unordered group) has an entry per element of BatchEnds.
	// Each message counts as a batch, so that the byte limit applies to decompressed sizes.
	batches  [][]byte
	messages []queentype.StoredMessage

	reader  *reader.Reader
	db      *store.DB
	log     *catalog.Partition
	cache   *readAhead
	state   *snapshot
	decode  bool
	demands []demand
	next    int64 // the next offset to propose in the current range
	read    int   // bytes of segments read
	total   int64 // bytes proposed

	singles singles
	source  int64            // where the latest record came from: a key in dead_segments, or inLog
	dead    *segment.Segment // the dead-letter segment that source names

	delay    time.Duration // the queue's minimum message age
	delayEnd time.Time     // when the first withheld message reaches that age
	ids      record.IDSet

	keys    map[int64]bool // the key hashes proposed so far; nil unless the group keeps order by key
	repeats int            // see addKey

	// These fields are for passedSegment.
	cacheLimit int64   // see readAhead.limits
	ready      []int64 // the result of state.readyOffsets, once it is needed
	filledTo   int64   // the segments below this offset have been offered to cache.byKey
}

func (p *proposal) full() bool {
	return len(p.demands) == 0 || p.total >= proposalBytesMax || len(p.Firsts) >= proposalRunsMax || len(p.Keys) >= proposalKeysMax
}

// inLog is the source of a record that is read from the log, unlike a replayed dead letter.
const inLog = -1

// addAll proposes the available records and the given retries, and then the new records below end.
func (p *proposal) addAll(ctx context.Context, retries [][2]int64, end int64) error {
	type run struct{ first, last, source int64 }
	var runs []run
	replays := p.state.Replays
	for _, r := range p.state.Available {
		source := int64(inLog)
		if len(replays) > 0 && replays[0][0] == r[0] {
			source, replays = replays[0][1], replays[1:]
		}
		runs = append(runs, run{r[0], r[1], source})
	}
	for _, r := range retries {
		runs = append(runs, run{r[0], r[0], r[1]})
	}
	slices.SortFunc(runs, func(a, b run) int { return cmp.Compare(a.first, b.first) })
	p.source, p.singles = inLog, singles{}
	for _, r := range runs {
		if r.first == r.last {
			p.singles.offsets = append(p.singles.offsets, r.first)
		}
	}
	for _, r := range append(runs, run{p.state.Next, end - 1, inLog}) {
		// A share group's proposal reads from only one source. The copies of a batch in two sources may hold different
		// records, and a response can contain each batch only once.
		if p.full() || r.source != p.source && len(p.batches) > 0 {
			break
		}
		err := p.extendHole(r.first - 1)
		if err != nil {
			return err
		}
		if r.source == inLog {
			p.source, err = inLog, p.addRange(ctx, r.first, r.last)
		} else {
			err = p.addReplay(ctx, r.first, r.source)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// addRange proposes the offsets first to last, or a prefix of them.
func (p *proposal) addRange(ctx context.Context, first, last int64) error {
	for p.next = first; p.next <= last && !p.full(); {
		if start := p.log.Watermarks().LogStart; p.next < start {
			p.addRun(min(start-1, last), store.ShareHole)
			continue
		}
		seg, err := p.segment(ctx, last)
		if errors.Is(err, queentype.ErrOffsetOutOfRange) && p.next < p.log.Watermarks().LogStart {
			continue
		}
		if seg == nil {
			return err
		}
		if err := p.addSegment(seg, min(last, seg.End)); err != nil {
			p.reader.LogUnreadable(p.log, err)
			return err
		}
	}
	return nil
}

// segment returns the segment at p.next, or nil if there is none or enough has been read.
func (p *proposal) segment(ctx context.Context, last int64) (*segment.Segment, error) {
	if p.keys != nil && p.next < p.state.Next {
		return p.passedSegment(ctx, last)
	}
	return p.logSegment(ctx, last, readBytesMax)
}

// logSegment is segment without the cache by key. It reads about bytesMax at most.
func (p *proposal) logSegment(ctx context.Context, last int64, bytesMax int) (*segment.Segment, error) {
	if seg := p.cache.at(p.next); seg != nil || p.read >= proposalBytesMax {
		return seg, nil
	}
	size := 0
	for _, d := range p.demands {
		size += min(d.bytes, int(min(int64(d.records), last-p.next+1))*recordBytesGuess)
	}
	reads := []reader.SegmentRead{{Partition: p.log, Offset: p.next, MaxBytes: min(max(size, p.read, readBytesMin), bytesMax)}}
	p.reader.Segments(ctx, reads, reads[0].MaxBytes, p.cache.committed)
	if err := reads[0].Err; err != nil {
		return nil, err
	}
	for _, seg := range reads[0].Segments {
		p.read += seg.Size()
	}
	p.cache.add(p.next, reads[0].Segments)
	return p.cache.at(p.next), nil
}

// addSegment proposes a segment's offsets from p.next to last.
func (p *proposal) addSegment(seg *segment.Segment, last int64) error {
	i := sort.Search(len(seg.Batches), func(i int) bool { return seg.Batches[i].Last() >= p.next })
	for ; i < len(seg.Batches) && seg.Batches[i].Base <= last; i++ {
		b := &seg.Batches[i]
		if b.Entry.Flags&segment.FlagControl != 0 {
			continue
		}
		if p.full() {
			return nil
		}
		one := *seg
		one.Batches = seg.Batches[i : i+1]
		add := p.addBatch
		if p.decode {
			add = p.addMessages
		} else if p.keys != nil {
			add = p.addKeyedBatch
		}
		if whole, err := add(&one, min(last, b.Last())); !whole || err != nil {
			p.demands = nil
			return err
		}
	}
	p.addRun(last, store.ShareHole)
	return nil
}

// addBatch proposes the only batch of seg up to an offset, and reports whether it got that far.
// It decodes the batch only if compaction or deduplication has removed records from it.
func (p *proposal) addBatch(seg *segment.Segment, last int64) (whole bool, err error) {
	b := &seg.Batches[0]
	producer := p.producerOf(b)
	p.addRun(b.Base-1, store.ShareHole)
	records, whole := 0, true
	if b.Entry.Records == b.Entry.Span {
		records = int(last - p.next + 1)
		p.addRun(last, producer)
	} else {
		err = seg.Messages(p.next, math.MaxInt, func(m queentype.StoredMessage) bool {
			whole = !p.full()
			if !whole || m.Offset > last {
				return false
			}
			p.addRun(m.Offset-1, store.ShareHole)
			p.addRun(m.Offset, producer)
			records++
			return true
		})
	}
	size := 0
	if records > 0 {
		size = p.includeBatch(b)
	}
	p.supply(records, size)
	return whole, err
}

// producerOf returns a batch's value in ShareProposal.Producers.
func (p *proposal) producerOf(b *segment.Batch) int64 {
	if b.Entry.Flags&segment.FlagTransactional != 0 && !p.cache.committed {
		return b.ProducerID()
	}
	return store.ShareCommitted
}

// includeBatch adds a batch with proposed records and returns its size, or 0 if it was added before.
func (p *proposal) includeBatch(b *segment.Batch) (size int) {
	if n := len(p.BatchEnds); n > 0 && p.BatchEnds[n-1] >= b.Last() {
		return 0
	}
	p.batches = append(p.batches, b.Data)
	p.addBatchEnd(b.Last(), len(b.Data))
	return len(b.Data)
}

// addMessages is addBatch for an unordered group.
func (p *proposal) addMessages(seg *segment.Segment, last int64) (whole bool, err error) {
	whole = true
	err = p.singles.messages(seg, p.next, func(m queentype.StoredMessage) bool {
		if m.Offset > last {
			return false
		}
		if delayEnd := m.CreatedAt.Add(p.delay); p.delay > 0 && p.state.until(delayEnd) > 0 {
			p.delayEnd = delayEnd
		}
		whole = !p.full() && p.delayEnd.IsZero() && p.addID(&m)
		if !whole {
			return false
		}
		p.addRun(m.Offset-1, store.ShareHole)
		p.addRun(m.Offset, store.ShareCommitted)
		if m.Offset < p.state.Next {
			m = record.CloneMessage(m) // scattered messages must not each keep a decompressed batch
		}
		m.Partition, m.PartitionID = p.log.Name, p.log.ID
		p.messages = append(p.messages, m)
		size := record.MessageSize(&m)
		p.addBatchEnd(m.Offset, size)
		p.supply(p.addKey(&m), size)
		return true
	})
	return whole, err
}

// addID reports whether a message may join the proposal. An ack names its message by id, so no lease may get an id twice.
// With order by key, SQL grants at most one record of a key, so an id may repeat under the same key.
func (p *proposal) addID(m *queentype.StoredMessage) bool {
	if p.keys == nil {
		return p.ids.Add(m.TransactionID, 0)
	}
	return p.ids.Add(m.TransactionID, KeyHash(m.Key))
}

// addRun proposes the offsets from p.next to last, if there are any, and advances p.next. producer is their value in
// ShareProposal.Producers.
func (p *proposal) addRun(last, producer int64) {
	switch n := len(p.Lasts) - 1; {
	case last < p.next:
		return
	case n >= 0 && p.Lasts[n] == p.next-1 && p.Producers[n] == producer:
		p.Lasts[n] = last
	default:
		p.Firsts, p.Lasts, p.Producers = append(p.Firsts, p.next), append(p.Lasts, last), append(p.Producers, producer)
	}
	p.next = last + 1
}

func (p *proposal) addBatchEnd(last int64, size int) {
	p.total += int64(size)
	p.BatchEnds, p.BatchTotals = append(p.BatchEnds, last), append(p.BatchTotals, p.total)
}

// supply deducts records and bytes from the first demand, and removes the demand once it is met.
func (p *proposal) supply(records, bytes int) {
	d := &p.demands[0]
	d.records, d.bytes = d.records-records, d.bytes-bytes
	if d.records <= 0 || d.bytes <= 0 {
		p.demands = p.demands[1:]
	}
}
