package coordinator

import (
	"sync"
	"time"

	"queenmq/kafkawire/internal/classicgroup"
	"queenmq/kafkawire/internal/consumergroup"
	"queenmq/kafkawire/internal/sharegroup"
	"queenmq/store"
)

// entry is a group in the registry, with its lock, timer and waiting requests.
type entry struct {
	name  string // immutable
	epoch int64  // immutable; epoch of the coordinator slot
	slot  *slot  // immutable; nil without a Store

	mu         sync.Mutex
	classic    *classicgroup.Group // exactly one of classic and consumer is set
	consumer   *consumergroup.Group
	share      *sharegroup.Group // if set, classic is an empty group that admits no members
	removed    bool              // no longer in the registry; look it up again
	paused     bool              // ownership is in doubt, so timers do not fire
	lastTicket classicgroup.Ticket
	waiting    map[classicgroup.Ticket]chan<- classicgroup.Response // each has capacity 1, so sends never block

	// Guarded by Coordinator.mu:
	user      string    // whose limits the group counts against; empty until known
	bytes     int       // counted in Coordinator.bytes
	empty     bool      // counted in Coordinator.emptyGroups
	deadline  time.Time // when tick is due
	heapIndex int       // index in Coordinator.timers, or -1
}

// newEntry returns an empty classic group that is not yet in the registry.
func (c *Coordinator) newEntry(name string, fence store.Fence, s *slot) *entry {
	return &entry{
		name: name, epoch: fence.Epoch, slot: s, classic: classicgroup.New(c.cfg.Classic),
		waiting: map[classicgroup.Ticket]chan<- classicgroup.Response{}, heapIndex: -1,
	}
}

// deliver sends responses to their waiting requests. The caller holds e.mu.
func (e *entry) deliver(responses []classicgroup.Response) {
	for _, a := range responses {
		ch, ok := e.waiting[a.Ticket]
		if !ok {
			panic("BUG: a ticket got two responses")
		}
		delete(e.waiting, a.Ticket)
		ch <- a
	}
}

func (e *entry) nextDeadline() time.Time {
	if e.share != nil {
		return e.share.NextDeadline()
	}
	if e.consumer != nil {
		return e.consumer.NextDeadline()
	}
	return e.classic.NextDeadline()
}

func (e *entry) size() int {
	if e.share != nil {
		return e.share.Bytes()
	}
	if e.consumer != nil {
		return e.consumer.Bytes()
	}
	return e.classic.Bytes()
}

func (e *entry) removable() bool {
	if e.share != nil {
		return len(e.share.Members()) == 0
	}
	if e.consumer != nil {
		return e.consumer.Removable()
	}
	return e.classic.Removable()
}

func (e *entry) tick(now time.Time) {
	if e.share != nil {
		e.share.Tick(now)
		return
	}
	if e.consumer != nil {
		e.consumer.Tick(now)
		return
	}
	e.deliver(e.classic.Tick(now))
}

// Resume restarts the timeouts after a period in which members could not reach the group.
func (e *entry) resume(now time.Time) {
	if e.share != nil {
		e.share.Resume(now)
		return
	}
	if e.consumer != nil {
		e.consumer.Resume(now)
		return
	}
	e.classic.Resume(now)
}

func (e *entry) hasMembers() bool {
	if e.consumer != nil {
		return e.consumer.Len() > 0
	}
	return e.classic.Len() > 0
}

// vacated reports whether the last member has left.
func (e *entry) vacated() bool {
	if e.consumer != nil {
		return e.consumer.Len() == 0
	}
	return e.classic.Vacated()
}
