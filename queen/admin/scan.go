package admin

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"queenmq/queen/internal/record"
	"queenmq/queen/queentype"
)

// A partition is read in chunks that grow, so that a merge reads little from each of many.
const (
	stepMin       = 16 // offsets per chunk
	stepMax       = 1 << 16
	offsetBytes   = 512 // assumed size of a message
	readBytesMax  = 1 << 20
	chunkBytesMax = 4 << 20 // a larger chunk of a backward scan is read again in smaller steps
)

// scan is the state of one call of Browse.
type scan struct {
	engine       Engine
	q            *BrowseQuery
	text         searchText
	bytes, reads int // the remaining budget
	began        time.Time
	page         *BrowsePage
}

// partitionScan is the state of a scan in one partition.
type partitionScan struct {
	*queentype.PartitionLag
	from, to  int64            // the offsets not read yet
	started   bool             // from takes BrowseQuery.Since into account
	step      int64            // offsets in the next chunk
	ready     []BrowsedMessage // matches that are not on the page yet, in page order
	gaplessTo int64            // each offset from "from" up to here holds a message; 0 if unknown

	early   []queentype.StoredMessage // the result of readTogether, unless it is empty
	earlyAt int64                     // the offset that it was read from
}

func (p *partitionScan) more() bool { return len(p.ready) > 0 || p.from < p.to }

// lastChunk returns the offset at which the next chunk of a backward scan starts.
func (p *partitionScan) lastChunk() int64 { return max(p.to-p.step, p.from) }

func (s *scan) backward() bool { return s.q.Order == NewestFirst }
func (s *scan) full() bool     { return len(s.page.Messages) >= s.q.Limit }
func (s *scan) spent() bool    { return s.bytes <= 0 || s.reads <= 0 || s.late() }

// late is false before the first message, so that every page makes progress.
func (s *scan) late() bool {
	return s.q.TimeMax > 0 && s.page.Examined > 0 && time.Since(s.began) > s.q.TimeMax
}

func (s *scan) take(p *partitionScan) {
	s.page.Messages, p.ready = append(s.page.Messages, p.ready[0]), p.ready[1:]
}

// position returns the offset at which the next page continues in a partition.
func (s *scan) position(p *partitionScan) int64 {
	switch {
	case len(p.ready) > 0 && s.backward():
		return p.ready[0].Offset + 1
	case len(p.ready) > 0:
		return p.ready[0].Offset
	case s.backward():
		return p.to
	}
	return p.from
}

// open returns some partitions from a number on, limited to the offsets that can match, and the
// number of the next partition, or 0.
func (s *scan) open(ctx context.Context, first int, step int64) (parts []*partitionScan, next int, _ error) {
	q := s.q
	s.reads--
	listed, err := s.engine.GroupPositions(ctx, queentype.PositionsQuery{
		Group: q.Group, Queue: q.Queue, Partition: q.Partition, Numbers: q.Numbers, From: first, Limit: q.Partitions, SkipWaiting: true,
	})
	if err != nil {
		return nil, 0, err
	}
	for i := range listed.Partitions {
		parts = append(parts, &partitionScan{PartitionLag: &listed.Partitions[i], step: step, started: q.Since.IsZero()})
	}
	// Stop at the last stable offset, or a later page would skip what a transaction hides now.
	ends, err := s.offsetsAt(ctx, queentype.AtEnd, parts...)
	if err != nil {
		return nil, 0, err
	}
	for i, p := range parts {
		p.from, p.to = max(p.LogStart, q.MinOffset, q.From[p.Number]), ends[i]
		s.page.Ends[p.Number] = p.to
		s.page.Hidden += max(p.LogEnd-p.to, 0)
		if before, limited := q.Before[p.Number]; limited {
			p.to = min(p.to, before)
		}
		switch q.Status {
		case StatusPending:
			p.from = max(p.from, p.Position)
		case StatusProcessing:
			p.from, p.to = max(p.from, p.Position), min(p.to, p.LeaseEnd+1)
		case StatusCompleted:
			p.to = min(p.to, p.CompletedEnd())
		}
	}
	if listed.More {
		next = listed.Next
	}
	return parts, next, nil
}

// start moves partitions to BrowseQuery.Since.
func (s *scan) start(ctx context.Context, parts ...*partitionScan) error {
	parts = slices.DeleteFunc(slices.Clone(parts), func(p *partitionScan) bool { return p.started || !p.more() })
	if len(parts) == 0 {
		return nil
	}
	s.reads--
	at, err := s.offsetsAt(ctx, max(s.q.Since.UnixMilli(), 0), parts...)
	if err != nil {
		return err
	}
	for i, p := range parts {
		p.from, p.started = max(p.from, at[i]), true
		if at[i] < 0 { // all messages are older
			p.from = p.to
		}
	}
	return nil
}

func (s *scan) offsetsAt(ctx context.Context, timestamp int64, parts ...*partitionScan) ([]int64, error) {
	queries := make([]queentype.OffsetQuery, len(parts))
	for i, p := range parts {
		ref := queentype.PartitionRef{Queue: queentype.QueueRef{Name: s.q.Queue}, Number: int32(p.Number)}
		queries[i] = queentype.OffsetQuery{Partition: ref, Timestamp: timestamp, CurrentEpoch: -1, ReadCommitted: true}
	}
	results, err := s.engine.Offsets(ctx, queries)
	offsets := make([]int64, len(results))
	for i, r := range results {
		offsets[i], err = r.Offset, cmp.Or(err, r.Err)
	}
	return offsets, err
}

// readTogether makes the first read of the next chunk of several partitions, with one call, so that their
// objects are read at once. A partition that gets nothing is read again by itself, which also reports its error.
func (s *scan) readTogether(ctx context.Context, parts []*partitionScan) error {
	if len(parts) < 2 || s.spent() {
		return nil
	}
	items := make([]queentype.FetchItem, min(len(parts), s.reads))
	for i := range items {
		p := parts[i]
		from, offsets := p.from, p.step
		if s.backward() {
			from = p.lastChunk()
			offsets = p.to - from
		}
		items[i] = s.item(p, from, offsets*offsetBytes)
	}
	got, err := s.engine.Fetch(ctx, queentype.FetchRequest{Items: items, MaxBytes: s.bytes, Room: s.q.Room})
	for i := range got {
		if got[i].Err == nil {
			parts[i].early, parts[i].earlyAt = got[i].Messages, items[i].Offset
		}
	}
	return err
}

func (s *scan) item(p *partitionScan, from, size int64) queentype.FetchItem {
	return queentype.FetchItem{Queue: s.q.Queue, Partition: p.Partition, Offset: from, MaxBytes: int(min(size, readBytesMax))}
}

// read reads a chunk at one end of the unread range, and keeps its matches.
func (s *scan) read(ctx context.Context, p *partitionScan) error {
	readChunk := s.readFirst
	if s.backward() {
		readChunk = s.readLast
	}
	before := s.bytes
	chunk, err := readChunk(ctx, p)
	if err == nil && len(chunk) > 0 && p.LoadWaiting != nil {
		a, b := chunk[0].Offset, chunk[len(chunk)-1].Offset
		p.Waiting, err = p.LoadWaiting(ctx, min(a, b), max(a, b))
	}
	if before-s.bytes < chunkBytesMax/8 {
		p.step = min(4*p.step, stepMax)
	}
	for i := range chunk {
		if s.late() { // decoding can be slow, so leave the rest of the chunk unread
			if s.backward() {
				p.to = chunk[i].Offset + 1
			} else {
				p.from = chunk[i].Offset
			}
			break
		}
		s.page.Examined++
		m := BrowsedMessage{chunk[i], statusOf(p.PartitionLag, chunk[i].Offset)}
		if (s.q.Status == "" || s.q.Status == m.Status) && s.text.inMessage(ctx, &m.StoredMessage, s.q.Decode) {
			m.StoredMessage = record.CloneMessage(m.StoredMessage) // frees the rest of its batch
			p.ready = append(p.ready, m)
		}
	}
	return err
}

func (s *scan) readFirst(ctx context.Context, p *partitionScan) (chunk []queentype.StoredMessage, err error) {
	chunk, p.from, err = s.readRange(ctx, p, p.from, p.to, min(p.step*offsetBytes, int64(s.bytes)))
	return chunk, err
}

// readLast returns the newest message first. The log can only be read forward, so it has to
// finish each chunk that it starts.
func (s *scan) readLast(ctx context.Context, p *partitionScan) (chunk []queentype.StoredMessage, _ error) {
	from, before := p.lastChunk(), s.bytes
	for at := from; at < p.to; {
		if before-s.bytes > chunkBytesMax {
			p.step = max((p.to-from)/8, 1)
			return s.readLast(ctx, p)
		}
		messages, next, err := s.readRange(ctx, p, at, p.to, (p.to-at)*offsetBytes)
		if err != nil {
			return nil, err
		}
		chunk, at = append(chunk, messages...), next
	}
	slices.Reverse(chunk)
	p.to = from
	if len(chunk) == 0 && p.step == stepMax {
		return nil, s.crossGap(ctx, p)
	}
	return chunk, nil
}

// crossGap lowers the end of the unread range to within one chunk of its last message. A mirrored
// topic can have gaps of billions of offsets, so the stride doubles until a read finds a message,
// and then the distance to that message is halved.
func (s *scan) crossGap(ctx context.Context, p *partitionScan) error {
	for low, stride := p.from, int64(stepMax); p.to-low > stepMax; {
		stride = min(stride, (p.to-low)/2)
		messages, err := fetch(ctx, s.engine, queentype.FetchItem{Queue: s.q.Queue, Partition: p.Partition, Offset: p.to - stride, MaxBytes: 1}, nil)
		if err != nil {
			return err
		}
		s.reads--
		messages, _ = below(messages, p.to)
		if len(messages) > 0 {
			low = messages[len(messages)-1].Offset
		} else {
			p.to, stride = p.to-stride, 2*stride
		}
	}
	return nil
}

// readRange makes one read, charges it to the budget, and returns the offset to continue from.
func (s *scan) readRange(ctx context.Context, p *partitionScan, from, to, size int64) (messages []queentype.StoredMessage, next int64, err error) {
	messages, p.early = p.early, nil
	if len(messages) == 0 || p.earlyAt != from {
		messages, err = fetch(ctx, s.engine, s.item(p, from, size), s.q.Room)
	}
	messages, next = below(messages, to)
	s.reads--
	for i := range messages {
		s.bytes -= record.EncodedSize(&messages[i]) + 256
	}
	return messages, next, err
}

// below returns the messages of a read that are below an offset, and the offset to continue from.
func below(messages []queentype.StoredMessage, to int64) ([]queentype.StoredMessage, int64) {
	n, _ := slices.BinarySearchFunc(messages, to, func(m queentype.StoredMessage, to int64) int { return cmp.Compare(m.Offset, to) })
	if n == 0 || n < len(messages) {
		return messages[:n], to
	}
	return messages, messages[n-1].Offset + 1
}

// fetch reads from one partition. It skips offsets that retention has just deleted.
func fetch(ctx context.Context, engine Engine, item queentype.FetchItem, memory *queentype.AnswerRoom) ([]queentype.StoredMessage, error) {
	got, err := engine.Fetch(ctx, queentype.FetchRequest{Items: []queentype.FetchItem{item}, MaxBytes: item.MaxBytes, Room: memory})
	if err != nil {
		return nil, err
	}
	if errors.Is(got[0].Err, queentype.ErrOffsetOutOfRange) && got[0].LogStart > item.Offset {
		item.Offset = got[0].LogStart
		return fetch(ctx, engine, item, memory)
	}
	return got[0].Messages, got[0].Err
}

func statusOf(lag *queentype.PartitionLag, offset int64) string {
	switch completed, leased := lag.Status(offset); {
	case completed:
		return StatusCompleted
	case leased:
		return StatusProcessing
	}
	return StatusPending
}
