package share

import (
	"context"
	"sync"

	"queenmq/store"
)

// servedMembersMax limits the members whose last turn a partition remembers.
const servedMembersMax = 4096

// turns shares a partition's record locks between the fetches at this broker. Without it, a
// consumer that acknowledges and fetches in one commit would always take the locks that it frees.
// Members are ranked by their last turn, so they keep their place from one long poll to the next.
type turns struct {
	mu      sync.Mutex
	waiting map[*fetch]struct{} // the fetches that the lock limit keeps from acquiring
	served  map[string]uint64   // each member's last turn
	last    uint64
}

// admit reports whether any of the free locks are left for f, after the waiting fetches whose members were served less
// recently. If none are, f counts as waiting until it calls leave.
func (t *turns) admit(f *fetch, free int64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for other := range t.waiting {
		if t.served[other.Member] < t.served[f.Member] {
			free -= int64(other.MaxRecords)
		}
	}
	if free <= 0 {
		if t.waiting == nil {
			t.waiting = map[*fetch]struct{}{}
		}
		t.waiting[f] = struct{}{}
	}
	return free > 0
}

// contended reports whether a fetch waits in line.
func (t *turns) contended() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.waiting) > 0
}

// leave removes a fetch that has ended, and records its member's turn if it was served. It reports whether another
// fetch may have been waiting behind it.
func (t *turns) leave(f *fetch, served bool) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if served {
		if t.served == nil || len(t.served) >= servedMembersMax {
			t.served = map[string]uint64{}
		}
		t.last++
		t.served[f.Member] = t.last
	}
	_, waited := t.waiting[f]
	delete(t.waiting, f)
	return waited && len(t.waiting) > 0
}

// freeLocks estimates how many records can be acquired once ack, which may be nil, has finished its records.
func (p *partition) freeLocks(locksMax int, ack *store.ShareAck) int64 {
	_, s := p.view()
	free := int64(locksMax) - s.Unfinished
	if ack != nil {
		for _, r := range ack.Ranges {
			free += min(r[1]-r[0], s.Unfinished) + 1
		}
	}
	free = max(free, 0)
	for _, r := range s.Available {
		free += r[1] - r[0] + 1
	}
	return free
}

// acquireInTurn runs op. If the fetches ahead of f need all free locks, it commits only op's acknowledgement.
func (f *fetch) acquireInTurn(ctx context.Context, p *partition, op *operation) {
	locksMax := op.want.LocksMax
	admitted := p.turns.admit(f, p.freeLocks(locksMax, op.ack))
	switch {
	case admitted && (op.ack != nil || ctx.Err() == nil && p.hasRecords(locksMax, op.committed)):
		f.svc.acquire(ctx, p, op)
		if op.records == 0 {
			p.turns.admit(f, p.freeLocks(locksMax, nil)) // joins the line if another fetch took the locks
		}
	case op.ack != nil:
		op.want = nil
		f.svc.run(ctx, p, op)
	}
}

// leaveLines removes the fetch from each partition's waiting line, and wakes the fetches behind it.
func (f *fetch) leaveLines() {
	for i, p := range f.parts {
		othersWait := p.turns.leave(f, f.grants[i] != nil)
		if othersWait {
			f.svc.cfg.Waiters.Wake(releaseSignal(p.Partition))
		}
	}
}
