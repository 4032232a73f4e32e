package httpapi

import (
	"cmp"
	"errors"
	"math"
	"time"

	"queenmq/queen"
	"queenmq/queen/access"
	"queenmq/queen/api"
)

// Limits of one page.
const (
	browseMax = 1000 // messages
	// browseReads limits the engine calls per page. A selective filter, gaps in the log or empty
	// partitions can use them up. The page is then short and says where to continue.
	browseReads      = 64
	browsePartitions = 1000 // partitions listed per engine call
)

// browseParams holds the query parameters of GET /api/v1/messages.
type browseParams struct {
	queue, partition, group string
	status                  string // empty matches any status
	limit                   int
	skip                    int64 // matching messages to skip
	fromPartition           int   // partition number to start at; -1 for the first
	fromOffset              int64 // start offset in fromPartition or partition; -1 for the log start
	from                    time.Time
}

// browse serves GET /api/v1/messages?queue=&partition=&consumerGroup=&status=&from=
// &fromPartition=&fromOffset=&offset=&limit=. It lists stored messages by partition and offset,
// without leasing them.
//
// A message's status is relative to consumerGroup, or to the default group: completed, processing
// (under a live lease) or pending. A page may hold fewer than limit messages. "next" holds the
// parameters to override in the request for the next page.
func (s *Server) browse(x *exchange) (answer, error) {
	p := browseParams{limit: 50, fromPartition: -1, fromOffset: -1}
	if err := eachParam(x.req.URL.RawQuery, p.set); err != nil {
		return answer{}, err
	}
	switch {
	case p.queue == "":
		return answer{}, badRequest("invalid_request", "queue is missing")
	case p.fromOffset >= 0 && p.partition == "" && p.fromPartition < 0:
		return answer{}, badRequest("invalid_request", "fromOffset: requires partition or fromPartition")
	}
	if err := x.guard().requireBoth(access.Read, p.queue, &p.group); err != nil {
		return answer{}, err
	}
	b := browsing{s: s, x: x, p: &p, skip: p.skip, bytes: s.cfg.FetchBytesMax, body: []byte(`{"messages":[`)}
	for at := max(p.fromPartition, 0); ; {
		page, err := b.positions(at)
		if err == nil {
			err = b.partitions(page.Partitions)
		}
		if err != nil {
			return answer{}, err
		}
		if at = page.Next; page.More && b.next == nil && b.full() {
			b.goOn(at, 0)
		}
		if !page.More || b.next != nil {
			return b.answer(), nil
		}
	}
}

func (p *browseParams) set(name, v string) (err error) {
	var n int
	switch name {
	case "queue":
		p.queue = v
	case "partition":
		p.partition = v
	case "consumerGroup":
		p.group = groupOf(v)
	case "status":
		p.status, err = keyword(v, statusPending, statusProcessing, statusCompleted)
	case "limit":
		p.limit, err = number(v, 1, browseMax)
	case "offset":
		n, err = number(v, 0, math.MaxInt)
		p.skip = int64(n)
	case "fromPartition":
		p.fromPartition, err = number(v, 0, math.MaxInt32)
	case "fromOffset":
		n, err = number(v, 0, math.MaxInt)
		p.fromOffset = int64(n)
	case "from":
		p.from, err = timeOf(v)
	default:
		err = noSuchParam()
	}
	return err
}

// The statuses of a stored message for a group.
const (
	statusPending    = "pending"
	statusProcessing = "processing"
	statusCompleted  = "completed"
)

// browseSpan is the range of offsets to read in one partition.
type browseSpan struct {
	lag      *queen.PartitionLag
	from, to int64 // to is exclusive
}

// span returns the offsets of a partition that can match fromOffset and the status filter.
func (p *browseParams) span(l *queen.PartitionLag) browseSpan {
	sp := browseSpan{lag: l, from: l.LogStart, to: l.LogEnd}
	if p.partition != "" || l.Number == p.fromPartition {
		sp.from = max(sp.from, p.fromOffset)
	}
	switch p.status {
	case statusPending, statusProcessing:
		sp.from = max(sp.from, l.Position)
		if p.status == statusProcessing {
			sp.to = min(sp.to, l.LeaseEnd+1)
		}
	case statusCompleted:
		sp.to = l.CompletedEnd()
	}
	return sp
}

// statusOf returns the group's status for an offset.
func (sp *browseSpan) statusOf(offset int64) string {
	switch completed, leased := sp.lag.Status(offset); {
	case completed:
		return statusCompleted
	case leased:
		return statusProcessing
	}
	return statusPending
}

// browsing is the state of a page that is being built.
type browsing struct {
	s     *Server
	x     *exchange
	p     *browseParams
	body  []byte
	shown int   // messages in the page
	reads int   // engine calls so far, limited by browseReads
	bytes int   // message bytes that may still be read
	skip  int64 // matching messages still to skip
	next  *api.MessageCursor
}

// full reports whether the page has reached one of its limits.
func (b *browsing) full() bool { return b.shown == b.p.limit || b.reads >= browseReads || b.bytes <= 0 }

// goOn ends the page and records the partition number and offset at which the next page starts.
func (b *browsing) goOn(number int, offset int64) {
	b.next = &api.MessageCursor{FromPartition: number, FromOffset: offset, Skip: b.skip}
}

func (b *browsing) answer() answer {
	b.body = append(b.body, `],"next":`...)
	return ok(append(append(b.body, encode(b.next)...), '}'))
}

// positions returns the group's offsets and the watermarks, starting at partition number from.
func (b *browsing) positions(from int) (*queen.PositionsPage, error) {
	ctx, cancel := b.x.context()
	defer cancel()
	b.reads++
	return b.s.engine.GroupPositions(ctx, queen.PositionsQuery{
		Group: b.p.group, Queue: b.p.queue, Partition: b.p.partition, From: from, Limit: browsePartitions,
	})
}

// partitions adds the messages of the given partitions until the page is full.
func (b *browsing) partitions(lags []queen.PartitionLag) error {
	for i := range lags {
		sp := b.p.span(&lags[i])
		if sp.from < sp.to && !b.full() && !b.p.from.IsZero() {
			if err := b.since(&sp); err != nil {
				return err
			}
		}
		for at := sp.from; at < sp.to; {
			if b.full() {
				b.goOn(sp.lag.Number, at)
				return nil
			}
			var err error
			if at, err = b.messages(&sp, at); err != nil {
				return err
			}
		}
	}
	return nil
}

// since advances the start of a span to the first message at or after the "from" time.
func (b *browsing) since(sp *browseSpan) error {
	ctx, cancel := b.x.context()
	defer cancel()
	b.reads++
	at, err := b.s.engine.Offsets(ctx, []queen.OffsetQuery{{
		Partition: queen.PartitionRef{Queue: queen.QueueRef{Name: b.p.queue}, Number: int32(sp.lag.Number)},
		Timestamp: max(b.p.from.UnixMilli(), 0), CurrentEpoch: -1,
	}})
	switch {
	case err != nil:
		return err
	case at[0].Err != nil:
		return at[0].Err
	case at[0].Offset < 0: // all messages are older
		sp.from = sp.to
	default:
		sp.from = max(sp.from, at[0].Offset)
	}
	return nil
}

// messages does one read at offset at and adds the matching messages to the page. It returns the
// offset to continue from.
func (b *browsing) messages(sp *browseSpan, at int64) (int64, error) {
	// Without a status filter, skip by offset instead of reading the messages.
	if b.p.status == "" && b.skip > 0 {
		jump := min(b.skip, sp.to-at)
		b.skip -= jump
		return at + jump, nil
	}
	got, err := b.read(sp, at)
	switch {
	case errors.Is(got.Err, queen.ErrOffsetOutOfRange) && got.LogStart > at:
		return got.LogStart, nil // deleted since the watermarks were read
	case err != nil || got.Err != nil:
		return at, cmp.Or(err, got.Err)
	case len(got.Messages) == 0:
		return sp.to, nil // the rest of the span has no messages
	}
	for k := range got.Messages {
		m := &got.Messages[k]
		if m.Offset >= sp.to {
			return sp.to, nil
		}
		if b.shown == b.p.limit {
			return m.Offset, nil
		}
		at = m.Offset + 1
		b.bytes -= len(m.Value) + 256
		status := sp.statusOf(m.Offset)
		if b.p.status != "" && status != b.p.status {
			continue
		}
		if b.skip > 0 {
			b.skip--
			continue
		}
		b.body = appendComma(b.body, b.shown)
		b.body = b.s.appendBrowsed(b.body, b.p, sp, m, status)
		b.shown++
	}
	return at, nil
}

func (b *browsing) read(sp *browseSpan, at int64) (queen.Fetched, error) {
	ctx, cancel := b.x.context()
	defer cancel()
	b.reads++
	bytes := max(min(b.bytes, b.s.cfg.FetchEntryDefault), 1)
	got, err := b.s.engine.Fetch(ctx, queen.FetchRequest{
		Items:    []queen.FetchItem{{Queue: b.p.queue, Partition: sp.lag.Partition, Offset: at, MaxBytes: bytes}},
		MaxBytes: bytes, Room: &b.x.room,
	})
	if err != nil {
		return queen.Fetched{}, err
	}
	return got[0], nil
}

// appendBrowsed appends an api.BrowsedMessage. It is written by hand to keep the payload unchanged.
func (s *Server) appendBrowsed(b []byte, p *browseParams, sp *browseSpan, m *queen.StoredMessage, status string) []byte {
	b = s.beginMessage(b, p.queue, m)
	b = append(b, `,"partition":`...)
	b = appendString(b, sp.lag.Partition)
	b = append(b, `,"partitionId":`...)
	b = appendPartitionID(b, sp.lag.PartitionID)
	b = append(b, `,"status":`...)
	b = appendString(b, status)
	b = append(b, ',')
	b = appendBytes(b, "key", "Base64", m.Key)
	b = append(b, ',')
	b = appendHeaders(b, m.Headers)
	return append(b, '}')
}
