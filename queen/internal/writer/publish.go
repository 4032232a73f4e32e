package writer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// SharedWait is how long a call that must not wait may still take to get its partitions.
const SharedWait = 20 * time.Millisecond

// isolatedBatchesMax limits the batches of isolated queues that are in memory at once.
const isolatedBatchesMax = 4

// ErrQueueChanged means that the messages must be routed again.
var ErrQueueChanged = errors.New("the queue was deleted or reconfigured")

var errLocked = errors.New("another session has locked the partition or an id")

// PartitionShare is the part of a batch for one partition. Callers embed it beside their rows.
type PartitionShare struct {
	Partition *catalog.Partition
	Routes    []*Route // one per row
	Err       error    // why the rows cannot be published now
}

func (s *PartitionShare) share() *PartitionShare { return s }

// embedsShare is a pointer to a struct that embeds Share.
type embedsShare interface{ share() *PartitionShare }

// Publisher holds the state that the queues of one table share. It is safe for concurrent use.
type Publisher struct {
	writer      *Writer
	catalog     *catalog.Catalog
	callTimeout time.Duration

	slots    chan struct{} // semaphore for the batches of isolated queues
	faults   sync.Map      // by the name of an isolated queue, the error of its last pass
	warnedAt atomic.Int64  // Unix second of the last warning
}

// NewPublisher returns a Publisher. callTimeout limits a wait for write barriers.
func NewPublisher(w *Writer, c *catalog.Catalog, callTimeout time.Duration) *Publisher {
	return &Publisher{writer: w, catalog: c, callTimeout: callTimeout, slots: make(chan struct{}, isolatedBatchesMax)}
}

// MissingQueues returns those of the names that have no queue, so that routing a message would create it.
func (p *Publisher) MissingQueues(ctx context.Context, names ...string) (map[string]bool, error) {
	refs := make([]queentype.QueueRef, len(names))
	for i, name := range names {
		refs[i].Name = name
	}
	queues, err := p.catalog.LookUp(ctx, refs)
	missing := map[string]bool{}
	for i, q := range queues {
		if q == nil {
			missing[names[i]] = true
		}
	}
	return missing, err
}

// Publish takes the write barriers of shares, which are in partition order, and passes the shares
// that got theirs to send. send makes one SQL call and returns the shares that need another.
// A share gets an Err if it got no barrier or its call failed.
//
// Without wait, the barriers together take at most SharedWait.
func Publish[S embedsShare](ctx context.Context, p *Publisher, shares []S, wait bool, send func([]S) (again []S, err error)) {
	timeout := SharedWait
	if wait {
		timeout = p.callTimeout
	}
	waiting, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var left []S
	for _, s := range shares {
		release, err := p.writer.AcquireBarrierUnlessStalled(waiting, s.share().Partition)
		s.share().Err = err
		if err == nil {
			defer release()
			left = append(left, s)
		}
	}
	for len(left) > 0 {
		again, err := send(left)
		if err != nil {
			for _, s := range left {
				s.share().Err = err
			}
			return
		}
		left = again
	}
}

// Refuse sets the Err of a share whose segment was neither stored nor a duplicate, and updates
// the caches that the status proves stale.
func (p *Publisher) Refuse(ctx context.Context, s *PartitionShare, staged *Staged, status store.SegmentStatus) {
	switch status {
	case store.SegmentBusy:
		s.Err = cmp.Or(s.Err, errLocked) // it may only follow a held timer
	case store.SegmentHeld:
		p.writer.CountHeld(1)
		s.Err = fmt.Errorf("a message for partition %q waits for an open Kafka transaction that has written the same id", s.Partition.Name)
	case store.SegmentGone: // the next batch resolves the queue name again
		staged.PartitionDeleted()
		s.Err = ErrQueueChanged
	default: // the routes are stale
		if s.Err == nil { // one reload serves all segments of the share
			s.Err = cmp.Or(p.catalog.Reload(ctx, s.Partition.Queue), ErrQueueChanged)
		}
	}
}

// Warn logs a rejected message, at most once a second. SQL clients can cause any number of them.
func (p *Publisher) Warn(log *slog.Logger, msg string, args ...any) {
	now := time.Now().Unix()
	last := p.warnedAt.Swap(now)
	if last != now {
		log.Warn(msg, args...)
	}
}

// EndPass records the result of an isolated queue's pass, and reports whether it is a fault of the database.
// Locks, open transactions and changed queues are not.
func (p *Publisher) EndPass(queue string, err error) (fault bool) {
	if !dbcall.IsFault(err) {
		p.faults.Delete(queue)
		return false
	}
	p.faults.Store(queue, fmt.Errorf("queue %q: %w", queue, dbcall.Cause(err)))
	return true
}

// Fault returns the fault of an isolated queue, or nil. The shared poll skips those queues, but reports for them.
func (p *Publisher) Fault() error {
	for _, err := range p.faults.Range {
		return err.(error)
	}
	return nil
}
