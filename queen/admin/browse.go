package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"queenmq/queen/queentype"
)

// Order is the order in which Browse lists messages. Each keeps the order within a partition.
type Order uint8

// The orders. The last two merge partitions by timestamp.
const (
	ByPartition Order = iota
	OldestFirst
	NewestFirst
)

// The statuses of a message for a group.
const (
	StatusPending    = "pending"
	StatusProcessing = "processing" // under a live lease
	StatusCompleted  = "completed"
)

// BrowseQuery selects stored messages. A zero field selects everything, or its default.
type BrowseQuery struct {
	Queue, Partition string
	Order            Order
	FromPartition    int // the lowest partition number
	Partitions       int // how many partitions a merged order covers; default and maximum 1,000
	// AllPartitions makes a merged order go on to the next Partitions when those are exhausted.
	AllPartitions bool
	// Numbers, unless it is empty, replaces FromPartition and Partitions. It must be ascending.
	Numbers []int

	MinOffset    int64         // in every partition
	From, Before map[int]int64 // offset limits by partition number; Before is exclusive
	Since        time.Time     // start each partition at its first message with this timestamp or later

	Group    string // the group that statuses refer to
	Status   string
	Contains string  // text in the key, id, value or headers, in any case and layout; see searchText
	Decode   Decoder // optional, for Contains

	Skip     int64         // matching messages to leave out; only with ByPartition
	Limit    int           // default 50
	BytesMax int           // soft limit on the bytes read for the page; default 32 MiB
	TimeMax  time.Duration // soft limit on the time for the page; default none
	// Room, if set, receives the memory reservations of the reads. The caller must release it.
	Room *queentype.AnswerRoom
}

// BrowsedMessage is a message and its status for BrowseQuery.Group.
type BrowsedMessage struct {
	queentype.StoredMessage
	Status string
}

// BrowsePage is the result of Browse. It can be short, or empty, although more messages follow.
type BrowsePage struct {
	Messages []BrowsedMessage
	// Next is nil after the last page. Otherwise it is the next query's Before for NewestFirst, and
	// its From for the other orders. With ByPartition, its only key is the next FromPartition.
	Next map[int]int64
	Skip int64 // the next query's Skip
	// NextPartition is the next query's FromPartition in a merged order. Next is empty if that
	// query starts on new partitions.
	NextPartition int
	// Covered is the progress of a merged order, in partitions: NextPartition, and the share of the
	// offsets in the partitions of Next that need no more reading.
	Covered float64

	// Ends holds the last stable offset of each partition. Hidden counts the offsets above them,
	// which an open transaction hides.
	Ends     map[int]int64
	Hidden   int64
	Examined int // messages compared with the filters
}

// Limits of one page.
const (
	partitionsMax = 1000 // per engine call
	// Engine calls. A selective filter or many small partitions can use them up.
	readsByPartition = 64
	readsMerged      = 1024
)

// Browse lists committed messages without leasing them. Successive pages hold each message once.
func (c Caller) Browse(ctx context.Context, q BrowseQuery) (*BrowsePage, error) {
	action := Consume
	if q.Group == "" { // a read-only client may not use the default group
		action = ReadQueue
	}
	err := c.Require(action, q.Queue, q.Group)
	switch {
	case err != nil:
		return nil, err
	case q.Queue == "":
		return nil, invalid("the queue is missing")
	case len(q.Numbers) > partitionsMax:
		return nil, invalid("at most %d partitions can be listed together", partitionsMax)
	case q.Skip != 0 && q.Order != ByPartition:
		return nil, invalid("messages can be skipped only in the order by partition")
	}
	q.Limit, q.Partitions = cmp.Or(q.Limit, 50), min(cmp.Or(q.Partitions, partitionsMax), partitionsMax)
	s := &scan{
		engine: c.engine, q: &q, text: newSearchText(q.Contains), bytes: cmp.Or(q.BytesMax, 32<<20),
		began: time.Now(), page: &BrowsePage{Skip: q.Skip, Ends: map[int]int64{}},
	}
	if q.Order == ByPartition {
		s.reads = readsByPartition
		err = s.byPartition(ctx)
	} else {
		s.reads = readsMerged
		err = s.merge(ctx)
	}
	if err != nil {
		return nil, err
	}
	return s.page, nil
}

// byPartition fills the page from one partition after another.
func (s *scan) byPartition(ctx context.Context) error {
	for first := s.q.FromPartition; ; {
		parts, next, err := s.open(ctx, first, stepMax)
		if err == nil {
			err = s.findGapless(ctx, parts)
		}
		if err != nil {
			return err
		}
		for _, p := range parts {
			if err := s.drain(ctx, p); err != nil {
				return err
			}
			if p.more() {
				s.page.Next = map[int]int64{p.Number: s.position(p)}
				return nil
			}
		}
		first = next
		if first == 0 {
			return nil
		}
		if s.full() || s.spent() {
			s.page.Next = map[int]int64{first: 0}
			return nil
		}
	}
}

// drain moves the matches of a partition to the page, until either ends or the budget is spent.
func (s *scan) drain(ctx context.Context, p *partitionScan) (err error) {
	for err == nil && p.more() && !s.full() {
		switch {
		case len(p.ready) > 0 && s.page.Skip > 0:
			p.ready = p.ready[1:]
			s.page.Skip--
		case len(p.ready) > 0:
			s.take(p)
		case s.spent():
			return nil
		case !p.started:
			err = s.start(ctx, p)
		case s.skipsAll():
			err = s.skip(ctx, p)
		default:
			err = s.read(ctx, p)
		}
	}
	return err
}

// merge fills the page from BrowseQuery.Partitions partitions at a time.
func (s *scan) merge(ctx context.Context) error {
	for first := s.q.FromPartition; ; {
		parts, next, err := s.open(ctx, first, stepMin)
		if err == nil {
			err = s.mergeParts(ctx, parts)
		}
		if err != nil {
			return err
		}
		if slices.ContainsFunc(parts, (*partitionScan).more) {
			s.continueIn(first, parts)
			return nil
		}
		first = next
		if first == 0 || !s.q.AllPartitions {
			return nil
		}
		if s.full() || s.spent() {
			s.continueIn(first, nil)
			return nil
		}
	}
}

// mergeParts moves the matches of some partitions to the page, by timestamp.
func (s *scan) mergeParts(ctx context.Context, parts []*partitionScan) error {
	for _, p := range parts {
		if _, continued := s.q.From[p.Number]; continued && s.q.AllPartitions {
			p.started = true // an earlier page has applied Since, which may have been relative to its time
		}
	}
	if err := s.start(ctx, parts...); err != nil {
		return err
	}
	for !s.full() {
		if err := s.fill(ctx, parts); err != nil {
			return err
		}
		var next *partitionScan
		for _, p := range parts {
			if len(p.ready) > 0 && (next == nil || p.ready[0].Timestamp.Before(next.ready[0].Timestamp) != s.backward()) {
				next = p
			}
		}
		if next == nil {
			break
		}
		s.take(next)
	}
	return nil
}

// continueIn sets the position of the next page, in the partitions from number first on.
func (s *scan) continueIn(first int, parts []*partitionScan) {
	s.page.Next, s.page.NextPartition = map[int]int64{}, first
	var stored, unread int64
	for _, p := range parts {
		at := s.position(p)
		s.page.Next[p.Number] = at
		stored += max(s.page.Ends[p.Number]-p.LogStart, 0)
		if s.backward() {
			unread += max(at-p.from, 0)
		} else {
			unread += max(p.to-at, 0)
		}
	}
	s.page.Covered = float64(first) + float64(len(parts))*float64(stored-unread)/float64(max(stored, 1))
}

// fill reads until each partition has a match or is exhausted. Partitions take turns, so that one
// without matches does not use the whole budget.
func (s *scan) fill(ctx context.Context, parts []*partitionScan) error {
	for parts = slices.Clone(parts); ; {
		parts = slices.DeleteFunc(parts, func(p *partitionScan) bool { return len(p.ready) > 0 || !p.more() })
		if len(parts) == 0 {
			return nil
		}
		if err := s.readTogether(ctx, parts); err != nil {
			return err
		}
		for _, p := range parts {
			if s.spent() {
				return nil
			}
			if err := s.read(ctx, p); err != nil {
				return err
			}
		}
	}
}

// NewestWrites is reader.Reader.NewestWrites.
func (c Caller) NewestWrites(ctx context.Context, queue string, after []int64, limit int) (queentype.NewestWrites, error) {
	if err := c.Require(ReadQueue, queue, ""); err != nil {
		return queentype.NewestWrites{}, err
	}
	return c.engine.NewestWrites(ctx, queue, after, limit)
}

// Message returns the message at an offset, or queentype.ErrUnresolvable.
func (c Caller) Message(ctx context.Context, queue, partition string, offset int64) (none queentype.StoredMessage, _ error) {
	if err := c.Require(ReadQueue, queue, ""); err != nil {
		return none, err
	}
	got, err := fetch(ctx, c.engine, queentype.FetchItem{Queue: queue, Partition: partition, Offset: offset, MaxBytes: 1}, nil)
	if err != nil || len(got) == 0 || got[0].Offset != offset {
		return none, cmp.Or(err, fmt.Errorf("%w: the message at offset %d no longer exists", queentype.ErrUnresolvable, offset))
	}
	return got[0], nil
}
