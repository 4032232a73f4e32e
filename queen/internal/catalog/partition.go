package catalog

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"queenmq/queen/queentype"
	"queenmq/store"
)

// Partition is a cached partition.
type Partition struct {
	// Immutable.
	ID     int64
	Number int32
	Name   string
	Queue  *Queue
	// FirstOffset is an offset below which the partition never had a message.
	FirstOffset int64

	foundAt atomic.Pointer[time.Time] // when PostgreSQL last returned it; only if it is unlisted

	// The writer and the reader each keep private state for as long as the partition is cached.
	WriterState, ReaderState attachment

	// Writing is set while the writer has messages for the partition, which then stays cached.
	Writing atomic.Bool

	mu         sync.Mutex
	watermarks Watermarks // guarded by mu
}

// Watermarks holds a partition's last observed log start and next offset. Both only
// increase within a database epoch.
//
// Values that are Loaded but not Known may be arbitrarily old. Only the writer may use
// them, as a lower bound for the log end.
type Watermarks struct {
	Known    bool  // set by Observe
	Loaded   bool  // read with the partition list
	Epoch    int32 // database epoch of the observation
	LogStart int64
	Next     int64
	Txn      store.TxnMarks // at Next; only if Known
}

// LastStable returns the last stable offset.
func (m Watermarks) LastStable() int64 { return m.Txn.LastStable(m.LogStart, m.Next) }

// NewPartition returns a partition of q without adding it to q.
func NewPartition(q *Queue, r store.PartitionRow) *Partition {
	return &Partition{
		ID: r.ID, Number: int32(r.Number), Name: r.Name, Queue: q, FirstOffset: r.FirstOffset,
		watermarks: Watermarks{Loaded: true, Epoch: r.Incarnation, LogStart: r.LogStart, Next: r.NextOffset},
	}
}

// Observe records watermarks returned by a committed statement. Stale values are ignored.
func (p *Partition) Observe(epoch int32, logStart, next int64, txn store.TxnMarks) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case !p.watermarks.Known || epoch > p.watermarks.Epoch:
		p.watermarks = Watermarks{Known: true, Epoch: epoch, LogStart: logStart, Next: next, Txn: txn}
	case epoch == p.watermarks.Epoch:
		p.watermarks.LogStart = max(p.watermarks.LogStart, logStart)
		if next > p.watermarks.Next {
			p.watermarks.Next, p.watermarks.Txn = next, txn
		}
	}
}

// Watermarks returns the cached watermarks.
func (p *Partition) Watermarks() Watermarks {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.watermarks
}

func (p *Partition) resetWatermarks() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.watermarks = Watermarks{}
}

// Ref returns a reference with both the queue name and the topic id.
func (p *Partition) Ref() queentype.PartitionRef {
	return queentype.PartitionRef{Queue: queentype.QueueRef{Name: p.Queue.Name(), TopicID: p.Queue.Topic}, Number: p.Number}
}

// GoneError returns the error for a partition that PostgreSQL no longer has. ref is how the request named its queue.
func (p *Partition) GoneError(ref queentype.QueueRef) error {
	if p.Queue.sparse && !p.Queue.Deleted.Load() {
		return fmt.Errorf("%w: partition %q of %q was idle and has been deleted", queentype.ErrUnknownPartition, p.Name, p.Queue.Name())
	}
	return UnknownQueueError(ref)
}

// attachment holds one service's private state for a partition. The catalog does
// not know its type. Unlike a map in the service, it needs no shared lock and is
// freed when the partition leaves the cache.
type attachment struct{ value atomic.Value }

// Attached returns the state in a, which starts as the zero T. All callers must use the same T.
func Attached[T any](a *attachment) *T {
	v := a.value.Load()
	if v == nil {
		a.value.CompareAndSwap(nil, new(T))
		v = a.value.Load()
	}
	return v.(*T)
}
