package reader

import (
	"fmt"
	"maps"
	"slices"
	"sync"

	"queenmq/queen/queentype"
)

// Waiters wakes readers when one of their partitions is written to. It is safe for
// concurrent use.
//
// A reader registers, checks for data and then waits. A writer commits and then calls
// Wake. In any interleaving, the reader either sees the write or finds a wake-up in its
// buffered channel. A registration lasts until Close.
type Waiters struct {
	max int

	mu    sync.Mutex
	held  int
	heads map[int64]*waiterLink // head of each partition's list
}

// Waiter is a registered reader.
type Waiter struct {
	C   chan struct{} // holds one wake-up
	set *Waiters

	// Guarded by set.mu:
	links   [][]waiterLink
	changed []*waiterLink
	closed  bool
}

// waiterLink is one registration, a member of its partition's list.
type waiterLink struct {
	waiter     *Waiter
	partition  int64
	prev, next *waiterLink
	changed    bool // it is in waiter.changed
}

// NewWaiters returns a set limited to max registrations. A reader uses one per partition.
func NewWaiters(max int) *Waiters {
	return &Waiters{max: max, heads: make(map[int64]*waiterLink)}
}

// New returns a Waiter without partitions, which the caller must close.
func (ws *Waiters) New() *Waiter { return &Waiter{C: make(chan struct{}, 1), set: ws} }

// Register is New followed by Add.
func (ws *Waiters) Register(partitions []int64) (*Waiter, error) {
	w := ws.New()
	if err := w.Add(partitions); err != nil {
		return nil, err
	}
	return w, nil
}

// Add registers the waiter on more partitions, unless it is closed. It returns ErrOverloaded at the registration limit.
func (w *Waiter) Add(partitions []int64) error {
	if len(partitions) == 0 {
		return nil
	}
	ws, links := w.set, make([]waiterLink, len(partitions))
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if w.closed {
		return nil
	}
	if ws.held+len(partitions) > ws.max {
		return fmt.Errorf("fetches are waiting on %d partitions, and %d more would exceed the limit of %d: %w", ws.held, len(partitions), ws.max, queentype.ErrOverloaded)
	}
	ws.held += len(partitions)
	for i, p := range partitions {
		l := &links[i]
		l.waiter, l.partition, l.next = w, p, ws.heads[p]
		if l.next != nil {
			l.next.prev = l
		}
		ws.heads[p] = l
	}
	w.links = append(w.links, links)
	return nil
}

// Close unregisters the waiter. It is idempotent.
func (w *Waiter) Close() {
	w.set.mu.Lock()
	defer w.set.mu.Unlock()
	for _, links := range w.links {
		for i := range links {
			w.set.unlink(&links[i])
		}
	}
	w.links, w.changed, w.closed = nil, nil, true
}

// Expire closes the waiter and wakes its reader.
func (w *Waiter) Expire() {
	w.Close()
	w.notify()
}

func (ws *Waiters) unlink(l *waiterLink) {
	if l.next != nil {
		l.next.prev = l.prev
	}
	switch {
	case l.prev != nil:
		l.prev.next = l.next
	case l.next != nil:
		ws.heads[l.partition] = l.next
	default:
		delete(ws.heads, l.partition)
	}
	ws.held--
}

// Changed returns the partitions that were woken or marked since the last call, and takes a pending wake-up.
func (w *Waiter) Changed() (partitions []int64, closed bool) {
	w.set.mu.Lock()
	defer w.set.mu.Unlock()
	for _, l := range w.changed {
		l.changed, partitions = false, append(partitions, l.partition)
	}
	w.changed = w.changed[:0]
	select {
	case <-w.C:
	default:
	}
	return partitions, w.closed
}

// Wake notifies every waiter on a partition.
func (ws *Waiters) Wake(partition int64) { ws.mark(partition, true) }

// Mark makes Changed report a partition, but wakes nobody.
func (ws *Waiters) Mark(partition int64) { ws.mark(partition, false) }

func (ws *Waiters) mark(partition int64, wake bool) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	for l := ws.heads[partition]; l != nil; l = l.next {
		if !l.changed {
			l.changed, l.waiter.changed = true, append(l.waiter.changed, l)
		}
		if wake {
			l.waiter.notify()
		}
	}
}

// notify sends a wake-up unless one is pending. It never blocks.
func (w *Waiter) notify() {
	select {
	case w.C <- struct{}{}:
	default:
	}
}

// Waiting lists the partitions that have waiters.
func (ws *Waiters) Waiting() []int64 {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	return slices.Sorted(maps.Keys(ws.heads))
}
